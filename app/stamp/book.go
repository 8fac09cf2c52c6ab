// Package stamp proves that a deadline has not passed, without a wall clock.
//
// Cluster time cannot give that proof. It never runs ahead, but it loses an unknown time in an outage. So a deadline is
// a Stamp: a time on the clock that counts since one boot of one device. Another device asks for that clock, and treats
// the answer as if the clock had been read when the question left. So a deadline may seem to have passed too early, but
// never too late. From then on the asking device follows the clock with its own clock, even after the first device has
// died, and can answer other devices in the same way.
//
// A clock is unknown once every device that followed it has restarted. No deadline on such a clock is known to be
// ahead.
package stamp

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// Clock names one boot of one device. It is never 0.
type Clock uint64

// Stamp is a time on a Clock, in milliseconds.
type Stamp struct {
	Clock Clock     `cbor:"1,keyasint"`
	Time  raft.Time `cbor:"2,keyasint"`
}

// Add returns a later time on the same Clock.
func (s Stamp) Add(d raft.Time) Stamp { return Stamp{s.Clock, s.Time + d} }

const (
	// maxClocks is the size at which a Book forgets its oldest reading.
	maxClocks = 256
	// driftShare allows for two crystals that are wrong by 100 ppm each. That is 17 s a day.
	driftShare = 5000
	// rounding covers the fractions of a millisecond that a reading and its age leave out.
	rounding = 2
)

// Book has what one device knows of the clocks of others. Its methods take the time of the device's own clock.
// It is not safe for concurrent use.
type Book struct {
	own      Clock
	readings map[Clock]reading
}

// reading says that another device's clock was at most at r.shown when this device's clock was at r.at.
type reading struct{ shown, at raft.Time }

// NewBook returns a Book that knows only its own clock.
func NewBook(own Clock) *Book { return &Book{own: own, readings: map[Clock]reading{}} }

// Latest returns the latest time that a clock may show now.
func (b *Book) Latest(c Clock, now raft.Time) (latest Stamp, known bool) {
	if c == b.own {
		return Stamp{c, now}, true
	}
	r, known := b.readings[c]
	if !known {
		return Stamp{}, false
	}
	age := now - r.at
	return Stamp{c, r.shown + age + age/driftShare + rounding}, true
}

// IsAhead reports whether a time is known to lie in the future.
func (b *Book) IsAhead(s Stamp, now raft.Time) bool {
	latest, known := b.Latest(s.Clock, now)
	return known && latest.Time < s.Time
}

// Answer returns the time of this device's clock, followed by the latest time of the wanted clock if that clock is
// known.
func (b *Book) Answer(wanted Clock, now raft.Time) []Stamp {
	answer := []Stamp{{b.own, now}}
	if latest, known := b.Latest(wanted, now); known {
		answer = append(answer, latest)
	}
	return answer
}

// Learn takes the Answer of another device to a question that left at the time asked.
func (b *Book) Learn(answer []Stamp, asked raft.Time) {
	for i, s := range answer {
		// A device's reading of its own clock replaces any earlier reading, because a time service may have slewed that
		// clock. A second-hand reading only fills a gap.
		if _, known := b.readings[s.Clock]; i == 0 || !known {
			b.readings[s.Clock] = reading{shown: s.Time, at: asked}
		}
	}
	byAge := func(x, y Clock) int { return cmp.Compare(b.readings[x].at, b.readings[y].at) }
	for len(b.readings) > maxClocks {
		delete(b.readings, slices.MinFunc(slices.Sorted(maps.Keys(b.readings)), byAge))
	}
}
