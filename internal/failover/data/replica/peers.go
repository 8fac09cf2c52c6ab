package replica

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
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
	v, _ := r.readView()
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

// knowsHolder is as in takeover.Peer.
func (v view) knowsHolder() bool { return v.sealed || !v.comesBack() }

// askPeer repeats the question while a device looks at its folders. If that does not end, its last look counts.
func (r *Replica) askPeer(ctx context.Context, device string, token uint64, timeout time.Duration) (takeover.Peer, bool) {
	d, answered := r.askOnce(ctx, device, token, timeout)
	for began := time.Now(); answered && d.Looking && time.Since(began) < lookLimit; {
		d, answered = r.askOnce(ctx, device, token, peerTimeout)
	}
	return takeover.Peer{Copy: d.Copy, Fitness: d.Fitness, Starting: d.Opening, Yielding: d.Waiting, DiskFull: d.Full, KnowsHolder: d.Witness}, answered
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

// A person may edit the folders of the last holder until the instant of the next start. So that device looks at them
// once more for each new holder, while the new holder looks at its own.
const (
	// lookAnswer is the time for which a question waits for that look. It is well below peerTimeout.
	lookAnswer = 300 * time.Millisecond
	// lookLimit is the time for which a new holder repeats its question.
	lookLimit = 30 * time.Second
)

// Asked reports whether a new holder has asked this device for its copy, and may be waiting for it to take over.
func (r *Replica) Asked() bool {
	v, _ := r.readView()
	return v.askedToLook != 0
}

// owesLook returns the token of a new holder for which this device has not looked at its folders yet, or 0.
func (v view) owesLook() (token uint64) {
	token = v.askedToLook
	if v.hasOtherHolder() {
		token = max(token, v.set.Token)
	}
	// A folder that was missing at the last look may have been put back.
	mayBeNewest := v.sealed || (v.broken != nil && !v.opening())
	if v.tenure != nil || !mayBeNewest || token <= v.lookedFor {
		return 0
	}
	return token
}

func (s *standby) lookFor(ctx context.Context, token uint64) error {
	err := s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error { return st.Verify(ctx) })
	s.update(func(v *view) { v.lookedFor = token })
	return err
}

// awaitLook returns the view after the look for a new holder, unless that takes too long.
func (r *Replica) awaitLook(ctx context.Context, token uint64) (_ view, looking bool) {
	ctx, cancel := context.WithTimeout(ctx, lookAnswer)
	defer cancel()
	r.update(func(v *view) { v.askedToLook = max(v.askedToLook, token) })
	for {
		v, changed := r.readView()
		if looking = v.owesLook() != 0; !looking || ctx.Err() != nil {
			return v, looking
		}
		await(ctx, nil, changed)
	}
}
