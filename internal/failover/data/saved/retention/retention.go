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
	// Unless a shortage is urgent, no point ends if all that may end would free less than one part in leastGainShare of
	// it. The points would be lost, and the shortage would remain.
	leastGainShare = 8
)

// State is what the decision needs to know of a saved state.
type State struct {
	Number uint64
	Age    time.Duration
	// Size is the room that the end of this state frees, once the older points have ended.
	Size int64
	// Data is the size of its files.
	Data int64
	Kept bool
	// Routine means that the state was saved only because time had passed, or enough had changed.
	Routine bool
	// Weak means that the state is a poor way back: it has damaged content, lacks a file, or is merely what the program
	// has started on.
	Weak bool
	// Unique means that the state may have content that no other device has had.
	Unique bool
	// BeforeRemoval means that the state is the last one before a removal or a truncation.
	BeforeRemoval bool
}

// Shortage is the room that the restore points must give up.
type Shortage struct {
	Bytes int64
	Level Level
	// Spared has the numbers of the points that only an urgent shortage ends. If there are any, the newest points lose
	// that protection.
	Spared []uint64
}

// Level says who needs the room.
type Level int

const (
	// Tidy means that nobody needs the room yet, but the points exceed their share.
	Tidy Level = iota
	// Pressing means that a program is using up the reserve, or that the catalog exceeds its memory.
	Pressing
	// Urgent means that the copy of the data needs the room.
	Urgent
)

// Cause says why a state ends.
type Cause int

const (
	Expired Cause = iota + 1
	Thinned
	NoRoom
)

// Decide takes the states, oldest first, and returns the cause for each state that ends, by its number.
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
	// endsAt returns the lowest level of a shortage that may end a point.
	endsAt := func(p State) Level {
		switch {
		case p.Number == newestUnique || slices.Contains(short.Spared, p.Number):
			return Urgent
		case newest(p) && len(short.Spared) == 0:
			return Urgent
		case p.BeforeRemoval:
			return Pressing
		}
		return Tidy
	}
	var gain int64
	for _, p := range points {
		if endsAt(p) <= short.Level {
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
		case short.Bytes > 0 && endsAt(p) <= short.Level:
			ends[p.Number] = NoRoom
		default:
			rest = append(rest, p)
			continue
		}
		// An expired point also relieves the shortage.
		short.Bytes -= p.Size
	}
	for len(rest) > MaxPoints {
		i := cheapestToEnd(rest, newestSound)
		ends[rest[i].Number] = Thinned
		rest = slices.Delete(rest, i, i+1)
	}
	return ends
}

// endCost is what the end of a point costs. The first field decides, and the second breaks a tie.
type endCost struct {
	// removed is the number of bytes by which the data has shrunk after the point.
	removed int64
	// gap is the time between the point's neighbours. MaxAge is added unless the point is routine, so that routine
	// points go first.
	gap time.Duration
}

func endCostOf(earlier, point, later State) endCost {
	m := endCost{gap: earlier.Age - later.Age}
	if point.BeforeRemoval {
		m.removed = max(point.Data-later.Data, 0)
	}
	if !point.Routine || point.BeforeRemoval {
		m.gap += MaxAge
	}
	return m
}

func (m endCost) less(other endCost) bool {
	return cmp.Or(cmp.Compare(m.removed, other.removed), cmp.Compare(m.gap, other.gap)) < 0
}

// cheapestToEnd returns the position of the point whose end costs least.
func cheapestToEnd(points []State, spared uint64) (least int) {
	smallest := endCost{removed: math.MaxInt64}
	for i := 1; i < len(points)-recentPoints; i++ {
		m := endCostOf(points[i-1], points[i], points[i+1])
		if points[i].Number != spared && m.less(smallest) {
			least = i
			smallest = m
		}
	}
	return least
}
