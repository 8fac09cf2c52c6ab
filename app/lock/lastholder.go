package lock

import (
	"context"
	"errors"
	"maps"

	"github.com/edgeraft/edgeraft/raft"
)

// After an outage, the last holder of a lock goes first: it has the newest data, and the services stay
// spread as they were. These rules only order the devices that want a free lock, so safety does not
// depend on them. They use the reservation of kindMove, which every release applies alike.

// Shares of the TTL.
const (
	// graceShare is the least time between an election and a revocation.
	graceShare = 3
	// starvedShare is the time without an answer after which a release counts as the result of an outage.
	starvedShare = 5
	// precedenceShare is the time for which other devices wait for a last holder that has restarted.
	precedenceShare = 5
)

// answered notes that the cluster has confirmed a read for a lock.
func (h *Holder) answered(lock Held) {
	if c, known := h.claims[lock.Token]; known {
		c.unanswered = 0
		h.claims[lock.Token] = c
	}
}

// starved reports whether the wrapper of a lock has asked in vain for a while.
func (a *Agent) starved(held Held) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	since := a.holder.claims[held.Token].unanswered
	return since != 0 && a.now() >= since+a.state.Lock(held.Name).TTL/starvedShare
}

// release frees locks of this device. It first reserves those whose programs an outage has stopped.
func (a *Agent) release(ctx context.Context, locks ...Held) error {
	for _, held := range locks {
		if IsSession(held.Name) || !a.starved(held) {
			continue
		}
		err := a.propose(ctx, record{Kind: kindMove, Name: held.Name, Token: held.Token, Device: a.self})
		if err != nil && !errors.Is(err, ErrLost) {
			return err
		}
	}
	return a.propose(ctx, record{Kind: kindRelease, Release: locks})
}

// reportedBack reports whether the owner has lately reserved the lock for itself. An expiry takes a
// TTL, and starts over under a new leader.
func (l *Lock) reportedBack(now raft.Time) bool {
	return l.Successor == l.Owner && now < l.Until+2*l.TTL
}

// mustReportBack reports whether this device, on which a program waits, should tell the others that it
// wants its inherited lock again.
func (a *Agent) mustReportBack(l Lock, now raft.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.holder.inherited(l) && l.Pin == 0 && !l.reportedBack(now)
}

// precedence is a reservation that agents honour by themselves, because an expiry removes the
// replicated one.
type precedence struct {
	device raft.NodeID
	until  raft.Time // cluster time
}

// notePrecedence is called before a lock expires. The caller holds mu.
func (s *State) notePrecedence(l *Lock, now raft.Time) {
	maps.DeleteFunc(s.precedence, func(_ string, p precedence) bool { return now >= p.until })
	if !l.reportedBack(now) || len(s.precedence) >= MaxLocksAt(s.level) {
		return
	}
	if s.precedence == nil {
		s.precedence = map[string]precedence{}
	}
	s.precedence[l.Name] = precedence{l.Owner, now + l.TTL/othersFirst + l.TTL/precedenceShare}
}

func (s *State) precedenceAt(name string, now raft.Time) (precedence, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	p := s.precedence[name]
	return p, now < p.until
}
