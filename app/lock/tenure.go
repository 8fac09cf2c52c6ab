package lock

import "github.com/edgeraft/edgeraft/raft"

// The steps after the last successful renewal, in hundredths of the TTL. They count from the moment
// just before the wrapper asked for that renewal. Another device may start its program after the
// whole TTL at the earliest.
const (
	stopAt    = 50 // the program is asked to end
	feedUntil = 55 // the wrapper resets the watchdog for the last time
	termAt    = 60 // stopAt for a program that can be killed
	killAt    = 70 // the wrapper kills the program
	guardAt   = 75 // the guard process kills it, if the wrapper hangs
	deadline  = 80 // the device must not act as the owner any more
)

const (
	// RenewalsPerTTL is the least number of renewals within a TTL. One attempt may take that long.
	RenewalsPerTTL = 4
	// SteadyRenewalsPerTTL is the number of renewals of edgeraft's own wrappers. The fresher a lease is
	// when an outage begins, the longer the outage may last.
	SteadyRenewalsPerTTL = 10
	// SteadyRetriesPerTTL is their number of attempts while the agent cannot be reached.
	SteadyRetriesPerTTL = 100
	// RetriesPerTTL is the number of attempts within a TTL while the agent cannot be reached. So an
	// agent may restart within a quarter of the TTL, and the program continues.
	RetriesPerTTL = 16
	// A watchdog kills the program a fifth of the TTL after its last reset.
	WatchdogShare = 5
)

// Phase is a phase of a Tenure. A phase never returns to an earlier one.
type Phase uint8

// The phases of a Tenure.
const (
	Pending Phase = iota // no renewal has succeeded yet: the program must not start
	Running
	Stopping // the program must end, and there are no more renewals
	Over     // no process of the program may run
)

// Tenure has the rules of a wrapper for the time in which its device owns a lock. All times are in
// milliseconds of the device's CLOCK_BOOTTIME, which includes the time of a suspend. They are never
// compared with the clock of another device.
type Tenure struct {
	ttl raft.Time
	// asked is the time just before the request for the last successful renewal. In phase Pending
	// it is the time just before the call that acquired the lock.
	asked    raft.Time
	phase    Phase
	killable bool
}

// NewTenure returns the Tenure of a lock that a call acquired. asked is the time just before that
// call.
func NewTenure(asked, ttl raft.Time) *Tenure { return &Tenure{asked: asked, ttl: ttl} }

func (t *Tenure) at(part raft.Time) raft.Time { return t.asked + t.ttl*part/100 }

// Killable delays the phase Stopping, for a wrapper that kills its program in the phase Over. It
// returns t.
func (t *Tenure) Killable() *Tenure {
	t.killable = true
	return t
}

func (t *Tenure) stopTime() raft.Time {
	if t.killable {
		return t.at(termAt)
	}
	return t.at(stopAt)
}

// Phase returns the phase at a time.
func (t *Tenure) Phase(now raft.Time) Phase {
	switch {
	case t.phase == Pending:
		// After the deadline the agent may have released the unclaimed lock, and may have
		// forgotten that in a restart.
		if now >= t.at(deadline) {
			t.phase = Over
		}
	case now >= t.at(killAt):
		t.phase = Over
	case now >= t.stopTime():
		t.phase = max(t.phase, Stopping)
	}
	return t.phase
}

// Renewed notes a successful renewal and returns the phase. asked is the time just before the
// request.
func (t *Tenure) Renewed(asked, now raft.Time) Phase {
	if phase := t.Phase(now); phase >= Stopping {
		return phase
	}
	if next := (Tenure{ttl: t.ttl, asked: asked, phase: Running, killable: t.killable}); next.Phase(now) == Running && (asked > t.asked || t.phase == Pending) {
		*t = next
	}
	return t.phase
}

// Lost notes the answer that the lock is lost.
func (t *Tenure) Lost() { t.phase = Over }

// Next returns the time of the next phase if no renewal succeeds.
func (t *Tenure) Next() raft.Time {
	switch t.phase {
	case Pending:
		return t.at(deadline)
	case Running:
		return t.stopTime()
	}
	return t.at(killAt)
}

// FeedUntil returns the time of the last reset of the watchdog.
func (t *Tenure) FeedUntil() raft.Time { return t.at(feedUntil) }

// GuardAt returns the time at which the guard process kills the program.
func (t *Tenure) GuardAt() raft.Time { return t.at(guardAt) }

// Deadline returns the time until which the device owns the lock.
func (t *Tenure) Deadline() raft.Time { return t.at(deadline) }
