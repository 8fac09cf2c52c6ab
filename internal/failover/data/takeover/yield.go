package takeover

import (
	"errors"
	"time"
)

// Fitness tells whether a device could run the program. The values are sent to other devices.
type Fitness string

// A device of an earlier release sends no Fitness, and counts as Fit.
const (
	Fit     Fitness = "fit"
	Pending Fitness = "pending" // its obstacle may pass by itself, as when it has no network address yet
	Unfit   Fitness = "unfit"   // it is drained, its card has failed, or its wrapper ends
)

// Peer is what another device has told a new holder.
type Peer struct {
	Copy
	Name    string // for people
	Fitness Fitness
	// Starting is true while a device lives but cannot name its copy yet. That copy may be the newest.
	Starting bool
	// Waiting is true while a device leaves the lock to a third one. Its own turns limit that, so it uses none here.
	Waiting bool
	Full    bool // it cannot open its Copy, which may be whole
	// Witness is true for the last holder, and for a device that has heard a holder since its own start.
	Witness bool
}

// Turn is the time for which a device that has yielded leaves the lock to the others.
const Turn = 3 * time.Second

// A peer that does not use its turns must not keep the service down. They are counted, and not timed, because
// each one needs the lock. So a time without a quorum uses none of them.
const (
	fitTurns     = 4
	pendingTurns = 10
)

// ErrYield is the kind of a Yield and of an Absence.
var ErrYield = errors.New("another device goes first")

// Yield is the answer of Decide that leaves the lock to a peer.
type Yield struct {
	Device string
	Peer   Peer
}

func (y Yield) Error() string {
	if y.Peer.Starting {
		return "the takeover waits for " + y.Peer.Name + ", which may have newer data, to start its supervisor or its `edgeraft lock`"
	}
	return "the takeover waits for " + y.Peer.Name + ", which has newer data"
}

func (Yield) Unwrap() error { return ErrYield }

// Turns counts how often a device has yielded since the current set last changed.
type Turns map[turn]int

// turn gives a peer new turns when it has got further: from starting to pending, and from there to fit.
type turn struct {
	device            string
	starting, pending bool
}

func turnOf(y Yield) turn { return turn{y.Device, y.Peer.Starting, y.Peer.Fitness == Pending} }

// Give counts one turn.
func (t Turns) Give(y Yield) {
	if !y.Peer.Waiting {
		t[turnOf(y)]++
	}
}

// remain reports whether a peer has a further turn.
func (t Turns) remain(y Yield) bool {
	switch {
	case y.Peer.Waiting:
		return true
	case y.Peer.Starting || y.Peer.Fitness == Pending:
		return t[turnOf(y)] < pendingTurns
	}
	return t[turnOf(y)] < fitTurns
}

// outranks reports whether a current peer has, or may have, newer data on which it could run the program.
func (p Peer) outranks(own Copy) bool {
	if p.Fitness == Unfit {
		return false
	}
	return p.Starting || (p.Whole && p.ID == own.ID && own.Version.Before(p.Version))
}
