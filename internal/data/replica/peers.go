package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
)

// A takeover waits for the answer of each other current device. One that answers too late leaves the set, and
// joins again.
const (
	// peerTimeout applies to a device that may have died a moment ago.
	peerTimeout = 700 * time.Millisecond
	// goneTimeout replaces it for a device that is known to be silent. That news may be a second old.
	goneTimeout = 50 * time.Millisecond
	// busyTimeout is the further time for a wrapper whose agent has answered.
	busyTimeout = 2 * time.Second
)

func (r *Replica) listMembers(ctx context.Context) ([]api.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	members, err := r.Agent.Members(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the other devices: %w", err)
	}
	return members.Members, nil
}

// askPeers returns what the other current devices tell of their copies. The caller holds disk.
func (r *Replica) askPeers(ctx context.Context, set api.DataSet, members []api.Member) map[string]takeover.Peer {
	v, _ := r.look()
	peers := map[string]takeover.Peer{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, m := range members {
		if m.Self || !slices.Contains(set.Current, m.ID) {
			continue
		}
		timeout := peerTimeout
		silent := m.State != api.MemberAlive && m.State != api.MemberRestarting
		lostShortLease := m.ID == set.Gone && time.Since(v.streamed) < silentFor
		if silent || lostShortLease {
			timeout = goneTimeout
		}
		calls.Go(func() {
			peer, answered := r.askPeer(ctx, m.ID, set.Token, timeout)
			peer.Name = m.Name
			if m.Drained {
				peer.Fitness = takeover.Unfit
			}
			if !answered && m.State == api.MemberAlive && v.comesBack() && r.handedAt.IsZero() {
				peer.Starting = true
				answered = true
			}
			mu.Lock()
			defer mu.Unlock()
			if answered {
				peers[m.ID] = peer
			}
		})
	}
	calls.Wait()
	return peers
}

// comesBack reports whether this device has a standby's copy, and has not heard a holder since its own start, as after
// a power cut of the house. A living device that does not answer in time is then probably busy with its boot.
func (v view) comesBack() bool {
	return v.streamed.IsZero() && v.copy.Version != v.copy.Version.Live()
}

// witness is as in takeover.Peer.
func (v view) witness() bool { return v.sealed || !v.comesBack() }

// askPeer repeats the question while a device looks at its folders. If that does not end, its last look counts.
func (r *Replica) askPeer(ctx context.Context, device string, token uint64, timeout time.Duration) (takeover.Peer, bool) {
	d, answered := r.askOnce(ctx, device, token, timeout)
	for began := time.Now(); answered && d.Looking && time.Since(began) < lookLimit; {
		d, answered = r.askOnce(ctx, device, token, peerTimeout)
	}
	return takeover.Peer{Copy: d.Copy, Fitness: d.Fitness, Starting: d.Opening, Waiting: d.Waiting, Full: d.Full, Witness: d.Witness}, answered
}

// askOnce also asks the agent of the device, which knows why its wrapper is silent. One that has ended is Unfit,
// so that no takeover waits for it.
func (r *Replica) askOnce(ctx context.Context, device string, token uint64, timeout time.Duration) (_ Description, answered bool) {
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	presence := make(chan api.WrapperPresence, 1)
	go func() {
		p, _ := call[api.WrapperPresence](asking, r.Agent, r.Name, api.TopicPresence, device, nil) // an error leaves it unknown
		presence <- p
	}()
	q := describeRequest{Takeover: true, Token: token}
	if d, err := call[Description](asking, r.Agent, r.Name, topicDescribe, device, q); err == nil {
		return d, true
	}
	switch (<-presence).State {
	case api.WrapperAwaited:
		return Description{Opening: true}, true
	case api.WrapperPresent:
		return r.askBusy(ctx, device, q)
	case api.WrapperEnded:
		return Description{Fitness: takeover.Unfit}, false
	}
	return Description{}, false
}

// askBusy waits for a slow wrapper, unless its device has died since its agent has answered.
func (r *Replica) askBusy(ctx context.Context, device string, q describeRequest) (_ Description, answered bool) {
	ctx, giveUp := context.WithTimeout(ctx, busyTimeout)
	defer giveUp()
	go func() {
		asking, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		if _, err := call[api.WrapperPresence](asking, r.Agent, r.Name, api.TopicPresence, device, nil); err != nil {
			giveUp()
		}
	}()
	d, err := call[Description](ctx, r.Agent, r.Name, topicDescribe, device, q)
	return d, err == nil
}

// fitness tells a new holder whether this device would run the program if it got the lock.
func (r *Replica) fitness(v view) takeover.Fitness {
	switch {
	case v.closing:
		return takeover.Unfit
	case v.opening():
		return takeover.Pending
	case v.broken != nil || v.obstacle != nil || (v.failedOn != nil && *v.failedOn == v.copy.Version):
		return takeover.Unfit
	case v.tenure != nil && v.tenure.failed() != nil:
		return takeover.Unfit
	case v.set == nil:
		return takeover.Pending
	}
	return r.Program.Standing().Fitness
}

// yielding is the last time that this device has left the lock to another one.
type yielding struct {
	cause    error
	revision uint64 // of the set; a new holder changes it
	until    time.Time
}

// holdsBack reports whether the turn of the other device still lasts.
func (y yielding) holdsBack(set *api.DataSet, now time.Time) bool {
	return set != nil && set.Revision <= y.revision && now.Before(y.until)
}

// goesOn reports whether this device is between two turns that it gives. It needs a moment for each new decision.
func (y yielding) goesOn(set *api.DataSet, now time.Time) bool {
	return y.holdsBack(set, now.Add(-takeover.Turn))
}

// decide applies the rules of package takeover, and begins the turn of a device that goes first. The caller holds disk.
func (r *Replica) decide(set api.DataSet, own takeover.Copy, peers map[string]takeover.Peer, members []api.Member) ([]string, error) {
	v, _ := r.look()
	if r.turns == nil || v.yielding.revision != set.Revision {
		r.turns = takeover.Turns{}
	}
	current, err := takeover.Decide(set, own, peers, r.turns)
	if yield, ok := errors.AsType[takeover.Yield](err); ok {
		r.turns.Give(yield)
	}
	if err == nil {
		err = takeover.ColdStart{Age: time.Since(v.joined), Witness: v.witness(), Members: members}.Await(set, peers)
	}
	if errors.Is(err, takeover.ErrYield) {
		r.update(func(v *view) { v.yielding = yielding{err, set.Revision, time.Now().Add(takeover.Turn)} })
	}
	return current, err
}
