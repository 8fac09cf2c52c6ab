package replicated

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// Nobody hands over the outcome of a command from curl or from a program of release 96b4109, although reads and
// OnCommand show it. So the programs that have applied it do that. A command does not tell who has sent it, and the
// records of the writers have to.

// witnessPause is the time by which the sender of a command is ahead, so that the agents store its outcome only once.
const witnessPause = 200 * time.Millisecond

// duty is what a program does about commands that it has applied, but not sent.
type duty int

const (
	leaveToOthers duty = iota
	handOverState
	keepRecordOpen // the sender may have other code, and its outcome counts
)

// dutyAfter decides about the commands up to a number. shared reports that another writer runs.
func dutyAfter(found api.Writers, number uint64, own build) (d duty, shared bool) {
	isWriter := false
	kin := sameSource
	for _, w := range found.Writers {
		switch {
		case !w.Running || w.Version != found.Object.Version:
		case w.Device == found.Self && w.Build == own.String():
			isWriter = true
		default:
			shared = true
			kin = max(kin, own.kinship(parseBuild(w.Build), w.Device == found.Self))
		}
	}
	switch {
	case review(found, number, own, 0).covered >= number, shared && !isWriter:
		return leaveToOthers, shared
	case kin != sameSource:
		return keepRecordOpen, shared
	}
	return handOverState, shared
}

// unwitnessed returns the newest command if its outcome may be unrecorded, and the zero position otherwise. A caller
// of Propose hands over all that precedes its command. The caller holds mu.
func (o *Object) unwitnessed() api.Position {
	at := api.Position{Lineage: o.machine.at.Lineage, Number: o.ledger.applied}
	isTakenCareOf := o.callers > 0 || o.handover.behind || o.handover.covers(at) || at.Number <= o.ledger.witnessed
	if isTakenCareOf || !o.isChecked() || o.earlierAgent.Load() {
		return api.Position{}
	}
	return at
}

// witness does the duty for the newest command. It fails only if that is to be tried again.
func (o *Object) witness(ctx context.Context) error {
	at := locked(o, o.unwitnessed)
	if at.Number == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, tellTimeout)
	defer cancel()
	err := o.doDuty(ctx, at)
	if err != nil && (isPassing(err) || ctx.Err() != nil) {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if at.Lineage == o.machine.at.Lineage {
		o.ledger.witnessed = max(o.ledger.witnessed, at.Number)
	}
	return nil
}

func (o *Object) doDuty(ctx context.Context, at api.Position) error {
	found, err := o.agent.Writers(ctx, o.name, true)
	if err != nil {
		return err
	}
	d, shared := dutyAfter(found, at.Number, o.build)
	o.shared.Store(shared)
	switch d {
	case handOverState:
		return o.handOver(ctx, at, false)
	case keepRecordOpen:
		return o.agent.HandOver(ctx, o.name, client.Handover{Build: o.build.String(), At: at, Has: api.HasNoTime})
	default:
		return nil
	}
}

// witnessAll looks after each command that another program has sent.
func (o *Object) witnessAll(ctx context.Context) error {
	for failed := false; ; failed = o.witness(ctx) != nil {
		if err := o.await(ctx, func() bool { return o.unwitnessed().Number != 0 }); err != nil {
			return err
		}
		if failed || o.shared.Load() {
			select {
			case <-time.After(witnessPause):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}
