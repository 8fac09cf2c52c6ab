package lock

import "github.com/edgeraft/edgeraft/raft"

// TurnMark takes the place of the address in a lock that is a device's turn to reboot. Such a lock
// guards no running program, so it ends with the next boot of the device.
const TurnMark = "until-healthy"

// VirtualIP returns the address that moves with the lock, or "".
func (l *Lock) VirtualIP() string {
	if l.Address == TurnMark {
		return ""
	}
	return l.Address
}

// expiryRetry is the pause after a failed step of an expiry, in milliseconds.
const expiryRetry = raft.Time(500)

// fence records that the leader of a term has accepted a command of this agent. From then on that
// leader answers no read of an older incarnation of the device.
type fence struct {
	term raft.Term // 0: no fence yet
	at   raft.Time // a time after the leader accepted the command
}

// Expiry is one step in the expiry of inherited locks: the fence, or the release a TTL later.
type Expiry struct {
	locks []Held
	term  raft.Term
	fence bool
}

// Command encodes the step.
func (e Expiry) Command() ([]byte, error) { return encode(e.record()) }

func (e Expiry) record() record {
	if e.fence {
		// No lock has the token 0, so the command changes nothing, in every version of the agent.
		return record{Kind: kindRelease, Release: []Held{{Name: e.locks[0].Name}}}
	}
	return record{Kind: kindRelease, Release: e.locks, Term: e.term}
}

// inherited reports whether the program of a lock of this device may run on other hardware: another
// incarnation took the lock, and no wrapper has shown its token to this one.
func (h *Holder) inherited(l Lock) bool {
	return l.Owner == h.self && l.Agent != h.start.Agent && !h.claims[l.Token].local && !h.turnIsOver(l)
}

func (h *Holder) turnIsOver(l Lock) bool { return l.Address == TurnMark && l.Boot != h.start.Boot }

// Expire returns the next step in the expiry of inherited locks, if one is due. The agent proposes its
// command, and calls Committed once the command is applied. It must call Expire whenever it calls
// Unclaimed.
func (h *Holder) Expire(now raft.Time) (step Expiry, due bool) {
	term := h.state.lastTerm()
	var unfenced, expired []Held
	for _, l := range h.state.Locks() {
		if !h.inherited(l) || l.Pin != 0 {
			continue
		}
		switch c := h.claims[l.Token]; {
		case c.fence.term == 0 || c.fence.term != term:
			unfenced = append(unfenced, Held{l.Name, l.Token})
		case now > c.fence.at+l.TTL && len(expired) < MaxRelease:
			c.gone = true
			h.claims[l.Token] = c
			expired = append(expired, Held{l.Name, l.Token})
		}
	}
	if len(unfenced) > 0 {
		return Expiry{locks: unfenced, term: term, fence: true}, true
	}
	return Expiry{locks: expired, term: term}, len(expired) > 0
}

// Committed notes that the command of a step was applied. If a later leader than that of the step
// accepted a fence, Expire repeats it.
func (h *Holder) Committed(step Expiry, now raft.Time) {
	for _, held := range step.locks {
		if c, known := h.claims[held.Token]; known {
			// This also holds after a release that had no effect, which is thus repeated once a TTL.
			c.fence = fence{term: step.term, at: now}
			h.claims[held.Token] = c
		}
	}
}

// nextExpiry returns the time of the next step for an inherited lock.
func (h *Holder) nextExpiry(l Lock, now raft.Time) raft.Time {
	f := h.claims[l.Token].fence
	if end := f.at + l.TTL + 1; f.term != 0 && f.term == h.state.lastTerm() && end > now {
		return end
	}
	return now + expiryRetry
}
