package bridge

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// term is a time in which this device leads. Its connections use it one after the other.
type term struct {
	cluster  string    // the ID
	ledUntil time.Time // when the term before ended; zero if this device knew none
	commands position  // where the commands go on
}

// role finds the beginnings and the ends of terms in a series of statuses.
type role struct {
	leading   bool
	number    uint64 // of the Raft term in which this device leads
	led       bool   // a leader is known
	ledUntil  time.Time
	lastIndex uint64 // of the log, before this device led
}

func leads(s api.Status) bool { return s.Cluster.Leader != "" && s.Cluster.Leader == s.Node.ID }

// observe reports whether a term has begun or ended, and returns the new one.
func (r *role) observe(s api.Status, now time.Time) (next *term, changed bool) {
	if r.led {
		r.ledUntil = now
	}
	r.led = s.Cluster.Leader != ""
	switch {
	case !leads(s):
		changed = r.leading
		r.leading = false
		r.lastIndex = s.Node.Last
		return nil, changed
	case r.leading && r.number == s.Node.Term:
		return nil, false
	case r.leading || r.lastIndex == 0:
		r.lastIndex = s.Node.Last
	}
	r.leading = true
	r.number = s.Node.Term
	// Nobody can have published a command after lastIndex, so it is a safe start if the broker knows no better.
	start := position{Cluster: s.Cluster.ID, Next: r.lastIndex + 1, guessed: true}
	return &term{cluster: s.Cluster.ID, ledUntil: r.ledUntil, commands: start}, true
}
