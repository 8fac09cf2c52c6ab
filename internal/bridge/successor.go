package bridge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// loginTime limits a login that only tries the broker.
	loginTime = 3 * time.Second
	// A device looks for a successor at most once in searchPause, and causes at most one election in transferPause.
	searchPause   = 10 * time.Second
	transferPause = time.Minute
	// minLead lets the device that has just handed over the leadership see that it has succeeded.
	minLead = time.Second
)

// passOnWhenCutOff hands the leadership, and so the bridge, to a voter that can log in at the broker while this
// device cannot. A broker that is away for all devices causes no election.
func (b *Bridge) passOnWhenCutOff(ctx context.Context) {
	for {
		select {
		case <-b.cutOff:
		case <-ctx.Done():
			return
		}
		if !clock.Sleep(ctx, minLead) {
			return
		}
		pause := searchPause
		// The own login comes last, because the broker may just have returned.
		if next, found := b.findSuccessor(ctx); found && b.tryLogin(ctx) != nil && b.confirmLead(ctx) == nil {
			pause = transferPause
			b.cfg.Log.Warn("this device cannot log in at the broker of the bridge; handing over the leadership", "to", next.Name)
			if _, err := b.agent.Transfer(ctx, next.ID); err != nil {
				b.cfg.Log.Warn("could not hand over the leadership", "error", err)
			}
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (b *Bridge) findSuccessor(ctx context.Context) (_ api.Member, found bool) {
	s, err := b.agent.Status(ctx)
	if err != nil || !leads(s) {
		return api.Member{}, false
	}
	for _, m := range s.Members {
		if m.Leader || m.Role != "voter" || m.State != api.MemberAlive {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, loginTime+time.Second)
		err := b.cfg.AskMember(asking, m.ID, b.question())
		cancel()
		if err == nil {
			return m, true
		}
	}
	return api.Member{}, false
}

// question names the rules, so that a successor shares no other keys.
func (b *Bridge) question() string { return fmt.Sprint(b.cfg.Sum()) }

// CanSucceed answers Config.AskMember. It returns why this device could not bridge in place of the leader.
func (b *Bridge) CanSucceed(ctx context.Context, question string) error {
	if question != b.question() {
		return errors.New("this device has other settings for the bridge")
	}
	return b.tryLogin(ctx)
}

func (b *Bridge) tryLogin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, loginTime)
	defer cancel()
	return mqttcomms.ExamineLogin(ctx, b.cfg.Access, b.cfg.Access.Brokers[0]).Err
}
