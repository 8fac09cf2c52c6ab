package takeover

import (
	"errors"
	"time"
)

// Fitness tells whether a device could run the program. The values are sent to other devices.
type Fitness string

// The values of Fitness.
const (
	Fit Fitness = "fit"
	// Pending means that the obstacle may pass by itself, as when the device has no network address yet.
	Pending Fitness = "pending"
	// Unfit means that the device is drained, that its card has failed, or that its supervisor is ending.
	Unfit Fitness = "unfit"
)

// Peer is what another device has told a new holder.
type Peer struct {
	Copy
	// Name is the name of the device, for messages.
	Name    string
	Fitness Fitness
	// Starting means that the device is alive, but cannot name its copy yet. That copy may be the newest.
	Starting bool
	// Yielding means that the device is itself leaving the lock to a third device. Its own turns limit that wait, so it
	// uses up none of the turns that this device gives it.
	Yielding bool
	// DiskFull means that the device cannot open its copy for lack of room. That copy may still be whole. No decision
	// here uses the field, but the caller does when its own copy is damaged.
	DiskFull bool
	// KnowsHolder means that the device is the last holder, or has heard a holder since its own start.
	KnowsHolder bool
}

// TurnLength is the time for which a device that has yielded leaves the lock to the others.
const TurnLength = 3 * time.Second

// A peer that does not take the lock must not keep the service down, so its turns are limited: to about 12 s if it is
// fit, and to about 30 s if it is not ready yet. Turns are counted and not timed, because each turn needs the lock. A
// time without a quorum therefore uses up none of them.
const (
	fitTurns     = 4
	pendingTurns = 10
)

// ErrYield is wrapped by each Yield and each Absence.
var ErrYield = errors.New("another device goes first")

// Yield is the error with which Decide leaves the lock to a peer.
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

// Turns counts how often this device has yielded to each peer. The caller begins with empty Turns whenever the current
// set changes.
type Turns map[turnKey]int

// turnKey names a peer in one step of its start. The peer thus gets new turns when it has got further: from starting to
// pending, and from there to fit.
type turnKey struct {
	device            string
	starting, pending bool
}

func turnKeyOf(y Yield) turnKey { return turnKey{y.Device, y.Peer.Starting, y.Peer.Fitness == Pending} }

// Give counts one turn for the peer of a Yield.
func (t Turns) Give(y Yield) {
	if !y.Peer.Yielding {
		t[turnKeyOf(y)]++
	}
}

// remain reports whether a peer has a further turn.
func (t Turns) remain(y Yield) bool {
	switch {
	case y.Peer.Yielding:
		return true
	case y.Peer.Starting || y.Peer.Fitness == Pending:
		return t[turnKeyOf(y)] < pendingTurns
	}
	return t[turnKeyOf(y)] < fitTurns
}

// outranks reports whether a current peer has, or may have, newer data on which it could run the program.
func (p Peer) outranks(own Copy) bool {
	if p.Fitness == Unfit {
		return false
	}
	return p.Starting || (p.Whole && p.ID == own.ID && own.Version.Before(p.Version))
}
