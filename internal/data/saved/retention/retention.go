package retention

import (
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
	// Spared is the number of a point that takes the place of the newest one as the last to go, or 0.
	Spared uint64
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
		case p.Number == newestUnique || p.Number == short.Spared:
			return Urgent
		case newest(p) && short.Spared == 0:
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

// leastMissed returns the place of the point whose end leaves the smallest gap. Routine points go first.
func leastMissed(points []State, spared uint64) (least int) {
	var smallest time.Duration
	for i := 1; i < len(points)-recentPoints; i++ {
		gap := points[i-1].Age - points[i+1].Age
		if !points[i].Routine || points[i].Guards {
			gap += MaxAge
		}
		if points[i].Number != spared && (least == 0 || gap < smallest) {
			least = i
			smallest = gap
		}
	}
	return least
}
