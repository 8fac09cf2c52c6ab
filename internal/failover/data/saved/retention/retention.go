package retention

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// MaxAge is the life of a restore point.
	MaxAge = 7 * 24 * time.Hour
	// Beyond MaxPoints, the points are thinned out, except for the oldest one and the newest recentPoints.
	MaxPoints    = 1000
	recentPoints = 100
	// Unless a shortage is urgent, no point ends if all together would free less than one part in leastGainShare of it.
	leastGainShare = 8
)

// State is what the decision needs of a saved state.
type State struct {
	Number  uint64
	Age     time.Duration
	Size    int64 // that its end frees, once the older points have ended
	Data    int64 // the bytes of its files
	Kept    bool
	Routine bool // nothing but time or volume was its occasion
	// Weak is true if it is no way back: it has damaged content, lacks a file, or is what the program has started on.
	Weak   bool
	Unique bool // it may have content that no other device has had
	// Guards is true if it is the last one before a removal or a truncation.
	Guards bool
}

// Shortage is the room that the restore points must give up.
type Shortage struct {
	Bytes int64
	Level Level
	// Spared has the numbers of points that take the place of the newest one as the last to go.
	Spared []uint64
}

// Level says who needs the room.
type Level int

// The levels.
const (
	Tidy     Level = iota // nobody yet: the points exceed their share
	Pressing              // a program, whose reserve is in use, or the memory
	Urgent                // the copy of the data
)

// Cause says why a state ends.
type Cause int

// The causes.
const (
	Expired Cause = iota + 1
	Thinned
	NoRoom
)

// Decide takes the states, oldest first, and returns those that end by their numbers.
func Decide(states []State, short Shortage) map[uint64]Cause {
	points := slices.DeleteFunc(slices.Clone(states), func(s State) bool { return s.Kept })
	var newestSound, newestUnique uint64
	for _, p := range points {
		if !p.Weak {
			newestSound = p.Number
		}
		if p.Unique {
			newestUnique = p.Number
		}
	}
	newest := func(p State) bool { return p.Number == points[len(points)-1].Number || p.Number == newestSound }
	yieldsAt := func(p State) Level {
		switch {
		case p.Number == newestUnique || slices.Contains(short.Spared, p.Number):
			return Urgent
		case newest(p) && len(short.Spared) == 0:
			return Urgent
		case p.Guards:
			return Pressing
		}
		return Tidy
	}
	var gain int64
	for _, p := range points {
		if yieldsAt(p) <= short.Level {
			gain += p.Size
		}
	}
	if short.Level != Urgent && gain < short.Bytes/leastGainShare {
		short = Shortage{}
	}
	ends := map[uint64]Cause{}
	var rest []State
	for _, p := range points {
		switch {
		case p.Age > MaxAge && !newest(p):
			ends[p.Number] = Expired
		case short.Bytes > 0 && yieldsAt(p) <= short.Level:
			ends[p.Number] = NoRoom
		default:
			rest = append(rest, p)
			continue
		}
		short.Bytes -= p.Size
	}
	for len(rest) > MaxPoints {
		i := leastMissed(rest, newestSound)
		ends[rest[i].Number] = Thinned
		rest = slices.Delete(rest, i, i+1)
	}
	return ends
}

// miss is what the end of a point costs. Its fields count in their order.
type miss struct {
	removed int64         // the bytes by which the data has shrunk after it
	gap     time.Duration // between its neighbours; that of a routine point counts as shorter than any other
}

func missOf(earlier, point, later State) miss {
	m := miss{gap: earlier.Age - later.Age}
	if point.Guards {
		m.removed = max(point.Data-later.Data, 0)
	}
	if !point.Routine || point.Guards {
		m.gap += MaxAge
	}
	return m
}

func (m miss) less(other miss) bool {
	return cmp.Or(cmp.Compare(m.removed, other.removed), cmp.Compare(m.gap, other.gap)) < 0
}

// leastMissed returns the place of the point whose end costs least.
func leastMissed(points []State, spared uint64) (least int) {
	smallest := miss{removed: math.MaxInt64}
	for i := 1; i < len(points)-recentPoints; i++ {
		m := missOf(points[i-1], points[i], points[i+1])
		if points[i].Number != spared && m.less(smallest) {
			least = i
			smallest = m
		}
	}
	return least
}
