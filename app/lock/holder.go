package lock

import "github.com/edgeraft/edgeraft/raft"

// Holder has the agent's rules for the locks of its device. All times are in milliseconds of the
// agent's monotonic clock. It is not safe for concurrent use.
type Holder struct {
	state  *State
	self   raft.NodeID
	start  Start
	claims map[raft.Index]claim // by token; only of locks in the state
	fenced bool                 // a Fence of this agent was applied
}

// claim is the agent's knowledge about one token.
type claim struct {
	asked      raft.Time // time of the last question, or when the agent first saw the token
	delivered  bool      // a caller has got the token
	gone       bool      // a release was proposed, so the token is never valid again
	released   raft.Time // time of the last proposed release
	local      bool      // a wrapper has shown the token to this agent, so the program is on this hardware
	unanswered raft.Time // time of the first question since the last answer, or 0
	fence      fence     // only for an inherited lock
}

// due returns the time at which the agent must propose a release, unless a wrapper asks before.
func (c claim) due(ttl raft.Time) raft.Time {
	if c.gone {
		return c.released + ttl/2
	}
	return c.asked + ttl + 1 // times are rounded down
}

// NewHolder returns the Holder of an agent that has just started.
func NewHolder(state *State, self raft.NodeID, start Start) *Holder {
	return &Holder{state: state, self: self, start: start, claims: map[raft.Index]claim{}}
}

// owns reports whether this device owns the lock with this token in its own state.
func (h *Holder) owns(lock Held) bool {
	l := h.state.Lock(lock.Name)
	return l.Owner == h.self && l.Token == lock.Token
}

// Deliver returns the lock if a command of this agent took it and no caller has got it yet. Each
// token goes to one caller. The call counts as a question of that caller, so the agent does not
// release the lock within a TTL from now on.
func (h *Holder) Deliver(name string, now raft.Time) (Lock, bool) {
	l := h.state.Lock(name)
	c := h.claims[l.Token]
	if l.Owner != h.self || l.Agent != h.start.Agent || c.delivered || c.gone {
		return Lock{}, false
	}
	c.asked, c.delivered = now, true
	h.claims[l.Token] = c
	return l, true
}

// Claim notes a wrapper's question whether it still holds a lock. If Claim returns true, the agent
// must start a linearizable read. After the read, Holds returns the answer.
func (h *Holder) Claim(lock Held, now raft.Time) bool {
	c := h.claims[lock.Token]
	if h.Holds(lock) {
		c.asked = now
		c.local = true
		if c.unanswered == 0 {
			c.unanswered = max(now, 1)
		}
		h.claims[lock.Token] = c
	}
	return !c.gone
}

// Holds returns the answer to the wrapper after the read. No wrapper survives a reboot, so a token of
// another boot comes from a file, which a clone has too.
func (h *Holder) Holds(lock Held) bool {
	return h.owns(lock) && !h.claims[lock.Token].gone && h.state.Lock(lock.Name).Boot == h.start.Boot
}

// Release notes that the program has ended. It reports whether the agent must propose a release.
func (h *Holder) Release(lock Held, now raft.Time) bool {
	if !h.owns(lock) {
		return false
	}
	c := h.claims[lock.Token]
	c.gone, c.released = true, now
	c.local = true
	h.claims[lock.Token] = c
	return true
}

// Unclaimed returns the locks of this device that the agent must release, for one of these reasons:
//   - No wrapper asked for the lock for a whole TTL.
//   - The lock is a turn to reboot, and the device has rebooted.
//   - An earlier release had no effect within half of the TTL.
//
// It returns no inherited lock (Expire).
// The agent must call Unclaimed after each change of the state, and at the time of nextCheck.
func (h *Holder) Unclaimed(now raft.Time) []Held {
	var out []Held
	claims := map[raft.Index]claim{}
	for _, l := range h.state.Locks() {
		if l.Owner != h.self {
			continue
		}
		c, known := h.claims[l.Token]
		if !known {
			c.asked = now
		}
		if l.Pin != 0 {
			c.fence = fence{} // an expiry starts over after the unpin
			claims[l.Token] = c
			continue
		}
		if !h.inherited(l) && (now >= c.due(l.TTL) || (!c.gone && h.turnIsOver(l))) {
			c.gone, c.released = true, now
			out = append(out, Held{l.Name, l.Token})
		}
		claims[l.Token] = c
	}
	h.claims = claims
	return out
}

// nextCheck returns the time of the next call of Unclaimed, or 0 if this device has no lock. The time
// is at most half of a TTL away, because a release may fail meanwhile.
func (h *Holder) nextCheck(now raft.Time) (next raft.Time) {
	for _, l := range h.state.Locks() {
		if l.Owner != h.self {
			continue
		}
		due := h.claims[l.Token].due(l.TTL)
		if h.inherited(l) {
			due = h.nextExpiry(l, now)
		}
		if l.Pin != 0 {
			due = now + l.TTL
		}
		if at := min(due, now+l.TTL/2); next == 0 || at < next {
			next = at
		}
	}
	return next
}
