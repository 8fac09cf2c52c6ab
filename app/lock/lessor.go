package lock

import (
	"errors"
	"maps"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// Lessor has the leader's part of the protocol: it revokes the locks of silent devices. Only the
// goroutine that drives the raft.Core may call its methods. All times are times of that Core. A
// Lessor does not revoke the locks of the leader's own device, because the agent there releases
// them.
type Lessor struct {
	state *State
	self  raft.NodeID
	// Gone, if not nil, reports whether a device seems to be off. Its short leases then end before their TTL.
	// Safety does not depend on the answer.
	Gone func(raft.NodeID) bool
	// Spared, if not nil, reports whether a revocation would only end a paused program that no other device takes
	// over. Its owner then keeps the lock for up to MaxTTL longer. Safety does not depend on the answer.
	Spared func(name string) bool

	term raft.Term // term of the times in since; 0 if this device does not lead
	last raft.Time // time of the last call of Revoke
	// heard has the time of the last accepted read of each device.
	heard map[raft.NodeID]raft.Time
	// since has the start of the owner's silence for each token. A later time in heard replaces it.
	since map[raft.Index]raft.Time
	// revoking is the device that loses its locks by a command under way, or "".
	revoking raft.NodeID
	// notBefore is the earliest time of the next command after a failure, such as a full disk.
	notBefore raft.Time
}

// retryAfter is in milliseconds.
const retryAfter = raft.Time(250)

// NewLessor returns the Lessor of device self.
func NewLessor(state *State, self raft.NodeID) *Lessor {
	return &Lessor{state: state, self: self, heard: map[raft.NodeID]raft.Time{}, since: map[raft.Index]raft.Time{}}
}

// AcceptRead reports whether the leader may answer a read of another member. An accepted read ends
// the silence of that device. While a command revokes the locks of a device, AcceptRead refuses its
// reads. Their index would be before the release, so the owner would continue although the release
// takes effect a moment later.
func (l *Lessor) AcceptRead(from raft.NodeID, now raft.Time) bool {
	if from == l.revoking {
		return false
	}
	// Reads of a device without a lock count too, because this state may not have the lock yet.
	l.heard[from] = now
	return true
}

// Revoke returns a command that revokes the locks of a device that was silent for a whole TTL, or
// nil. lead is the term in which this device leads, or 0. ledBefore is the result of
// raft.Core.LedBefore. The caller must call Revoke at least with every heartbeat. It must report
// the outcome of a command with Revoked.
func (l *Lessor) Revoke(lead raft.Term, ledBefore, now raft.Time) []byte {
	if lead == 0 {
		l.term, l.revoking = 0, ""
		return nil
	}
	if l.state.lastTerm() != lead {
		return nil // the locks of earlier terms are not all known yet
	}
	locks := l.state.Locks()
	l.count(lead, locks, ledBefore, now)
	var from raft.NodeID
	var silent []Held
	for i := range locks {
		k := &locks[i]
		if k.Owner == "" || k.Owner == l.self {
			continue
		}
		if k.Pin != 0 {
			continue
		}
		if now > max(l.since[k.Token], l.heard[k.Owner])+l.patience(k) && (from == "" || from == k.Owner) && len(silent) < MaxRelease {
			from, silent = k.Owner, append(silent, Held{k.Name, k.Token})
		}
	}
	if l.revoking != "" || len(silent) == 0 || now < l.notBefore {
		return nil
	}
	release, err := Release(lead, silent...)
	if err != nil {
		return nil // impossible: the locks come from the state
	}
	command, err := envelope.Command("", 0, release)
	if err != nil {
		return nil // impossible: the command has no idempotency key
	}
	l.revoking = from
	return command
}

// patience returns the silence after which a lock is revoked.
func (l *Lessor) patience(k *Lock) raft.Time {
	if l.Spared != nil && l.Spared(k.Name) {
		return k.TTL + MaxTTL
	}
	if k.Lease != 0 && l.Gone != nil && l.Gone(k.Owner) {
		return k.Lease
	}
	return k.TTL
}

// count updates since. The silence of an owner starts when this leader first sees the lock. For a
// lock of an earlier term it starts at ledBefore, or later.
func (l *Lessor) count(lead raft.Term, locks []Lock, ledBefore, now raft.Time) {
	first := now
	if l.term != lead {
		l.term, l.last, l.revoking = lead, now, ""
		clear(l.since)
		first = ledBefore
	}
	stopped := now - l.last
	l.last = now
	since := l.since
	if len(since) != len(locks) { // it may have tokens of earlier owners
		since = make(map[raft.Index]raft.Time, len(locks))
	}
	for i := range locks {
		k := &locks[i]
		at, known := l.since[k.Token]
		if !known && IsSession(k.Name) {
			at = now // no failover waits for a session, so it gets a whole TTL after an outage
		} else if !known {
			// After an outage of the whole cluster, the owner gets a moment to report back.
			at = max(first, now-min(now, k.TTL-k.TTL/graceShare))
		} else if stopped > k.TTL/4 {
			// This process did not run for a while, and the reads of the owner may wait in its
			// socket. Most of that time does not count. If none of it did, a leader that is
			// always busy would never revoke the lock of a dead owner.
			at = min(max(at, l.heard[k.Owner])+stopped-k.TTL/4, now)
		}
		since[k.Token] = at
	}
	l.since = since
	maps.DeleteFunc(l.heard, func(_ raft.NodeID, at raft.Time) bool { return now > at+2*MaxTTL })
}

// Revoked takes the outcome of the command that Revoke returned in a term. err is nil after the
// command was applied. After raft.ErrOutcomeUnknown the command may still take effect until the term
// ends. The outcome of an earlier term has no effect, because another command may be under way.
func (l *Lessor) Revoked(term raft.Term, err error) {
	if term != l.term {
		return
	}
	if err != nil {
		l.notBefore = l.last + retryAfter
	}
	if !errors.Is(err, raft.ErrOutcomeUnknown) {
		l.revoking = ""
	}
}
