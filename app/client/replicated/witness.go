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

// duty is what a program does about commands that it has applied, but not sent.
type duty int

const (
	leaveToOthers duty = iota
	handOverState
	keepRecordOpen // the sender may have other code, and its outcome counts
)

// dutyAfter decides about the commands up to a number. The record of another writer protects them as well as an own
// one, unless that writer has other code.
func dutyAfter(found api.Writers, number uint64, own build) duty {
	isWriter := false
	hasOthers := false
	kin := sameSource
	for _, w := range found.Writers {
		switch {
		case !w.Running || w.Version != found.Object.Version:
		case w.Device == found.Self && w.Build == own.String():
			isWriter = true
		default:
			hasOthers = true
			kin = max(kin, own.kinship(parseBuild(w.Build), w.Device == found.Self))
		}
	}
	switch {
	case review(found, number, own, 0).covered >= number, hasOthers && !isWriter && kin != changedSource:
		return leaveToOthers
	case kin != sameSource:
		return keepRecordOpen
	}
	return handOverState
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

// witness does the duty for the newest command. It reports whether the next look can wait, because other writers are
// at work or the agent is away.
func (o *Object) witness(ctx context.Context) (canWait bool) {
	at := locked(o, o.unwitnessed)
	if at.Number == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, tellTimeout)
	defer cancel()
	done, err := o.doDuty(ctx, at)
	if err != nil && (isPassing(err) || ctx.Err() != nil) {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if at.Lineage == o.machine.at.Lineage {
		o.ledger.witnessed = max(o.ledger.witnessed, at.Number)
	}
	return done == leaveToOthers
}

func (o *Object) doDuty(ctx context.Context, at api.Position) (duty, error) {
	found, err := o.agent.Writers(ctx, o.name, true)
	if err != nil {
		return leaveToOthers, err
	}
	due := dutyAfter(found, at.Number, o.build)
	switch due {
	case handOverState:
		err = o.handOver(ctx, at, false)
	case keepRecordOpen:
		err = o.agent.HandOver(ctx, o.name, client.Handover{Build: o.build.String(), At: at, Has: api.HasNoTime})
	}
	return due, err
}

// witnessAll looks after each command that another program has sent.
func (o *Object) witnessAll(ctx context.Context) error {
	for {
		if err := o.await(ctx, func() bool { return o.unwitnessed().Number != 0 }); err != nil {
			return err
		}
		if !o.witness(ctx) {
			continue
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
