package capture

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Some changes cause no event: a write through mmap or through a hard link from outside, and a mount. The searches
// for them are most of the cost of idle folders, so they slow down while nothing changes.

const (
	// quietAfter is the time without a change after which the folders count as quiet.
	quietAfter = 10 * time.Second
	// A sweep compares all entries at once. The time between two is sweepEvery, and sweepPerEntry for each entry. In
	// quiet folders it is quietSweeps times that, if a round checks the stamps within the patience.
	sweepEvery    = 30 * time.Second
	sweepPerEntry = 5 * time.Millisecond
	quietSweeps   = 10
	// stepEvery is the usual pause between two steps of a round.
	stepEvery = 5 * time.Second
	// listEvery is the pause between two lists of the files that the program can write to.
	listEvery = 2 * time.Second
)

// pace has the pauses between two runs of each search.
type pace struct {
	quiet bool
	sweep time.Duration
	step  time.Duration // of a round
	batch int           // entries in one step
	list  time.Duration // while the kernel reports that nobody has opened a file
}

// round takes the place of pollForLinks in quiet folders. It checks the stamps of all entries within the
// patience, but is never faster than pollForLinks.
type round struct {
	paths   []string // that it has yet to check
	stepped time.Time
}

// paceOf returns the pace for folders that have not changed for some time. patience is Source.Patience.
func paceOf(entries int, unchangedFor, patience time.Duration) pace {
	sweep := sweepEvery + time.Duration(entries)*sweepPerEntry
	if unchangedFor < quietAfter || patience == 0 || entries == 0 {
		return pace{sweep: sweep, list: listEvery}
	}
	// A step waits for the next Capture, so only whole intervals count.
	step := max(min(patience, stepEvery).Truncate(Interval), Interval)
	steps := int(max(patience/step, 1))
	batch := (entries + steps - 1) / steps
	if most := filesPerPoll * int(step/Interval); batch > most {
		batch = most
	} else {
		sweep *= quietSweeps
	}
	return pace{quiet: true, sweep: sweep, step: step, batch: batch, list: max(patience, listEvery)}
}

// search begins the searches that are due.
func (s *Source) search() {
	s.pace = paceOf(s.index.Len(), s.unchangedFor(), s.Patience)
	if time.Since(s.swept) >= s.pace.sweep {
		s.swept = time.Now()
		s.sweep()
	}
	if !s.pace.quiet {
		s.round.paths = nil
		s.pollForLinks()
		return
	}
	s.cache.Clear() // the files have the same blocks
	if time.Since(s.round.stepped) >= s.pace.step-Interval/2 && s.stepFindsChange() {
		s.Overlooked(time.Now().Add(-min(s.Patience, time.Since(s.changed))))
		s.sweep() // it also tells a mount from a removal
	}
}

// unchangedFor counts only the time that a version has confirmed. Busy folders may have none for long.
func (s *Source) unchangedFor() time.Duration {
	if s.staged {
		return 0
	}
	return s.succeeded.Sub(s.changed)
}

// stepFindsChange does one step of the round. It reports a change that no other means has found.
func (s *Source) stepFindsChange() bool {
	r := &s.round
	r.stepped = time.Now()
	if len(r.paths) == 0 {
		r.paths = slices.Collect(s.index.Paths())
	}
	step := r.paths[:min(s.pace.batch, len(r.paths))]
	r.paths = r.paths[len(step):]
	for _, p := range step {
		e := s.get(p)
		if e == nil || s.isCheckedEachTime(p) || !s.folders.Differs(p, e) {
			continue
		}
		if s.drainEvents(); !s.isMarked(p) {
			return true
		}
	}
	return false
}

// isCheckedEachTime reports whether each attempt looks at a file anyway.
func (s *scanner) isCheckedEachTime(p string) bool {
	return s.databases[databaseOf(p)] != nil || s.links.paths[p] || slices.Contains(s.mapped.paths, p)
}

// isMarked reports whether the next attempt will look at a path.
func (s *scanner) isMarked(p string) bool {
	_, marked := s.dirty[p]
	return marked || tree.Below(p, s.dirty)
}
