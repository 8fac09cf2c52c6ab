package capture

import "time"

// Three searches find the changes that cause no event. They are most of the cost of idle folders, so they slow down
// while nothing changes.

const (
	// quietAfter is the time without a change after which the folders count as quiet.
	quietAfter = 10 * time.Second
	// A sweep compares all entries. The time between two is sweepEvery, and sweepPerEntry for each entry. In quiet
	// folders it is quietSweeps times that, because the patrol covers the files.
	sweepEvery    = 30 * time.Second
	sweepPerEntry = 5 * time.Millisecond
	quietSweeps   = 10
	// listEvery is the pause between two lists of the files that the program can write to.
	listEvery = 2 * time.Second
)

// pace has the pauses between two runs of each search.
type pace struct {
	sweep  time.Duration
	patrol time.Duration // between two steps; 0: one for each Capture
	// list is the pause while the kernel reports that nobody has opened a file.
	list  time.Duration
	quiet bool
}

// paceOf returns the pace for folders that have not changed for some time. patience is Source.Patience.
func paceOf(entries int, unchangedFor, patience time.Duration) pace {
	sweep := sweepEvery + time.Duration(entries)*sweepPerEntry
	if unchangedFor < quietAfter || patience == 0 {
		return pace{sweep: sweep, list: listEvery}
	}
	// A step waits for the next Capture, so only whole intervals count.
	steps := time.Duration(max((entries+patrolFiles-1)/patrolFiles, 1))
	patrol := max((patience/steps).Truncate(Interval)-Interval/2, 0)
	return pace{sweep: quietSweeps * sweep, patrol: patrol, list: max(patience, listEvery), quiet: true}
}

// search begins the searches that are due.
func (s *Source) search() {
	s.pace = paceOf(s.index.Len(), time.Since(s.changed), s.Patience)
	if s.pace.quiet {
		s.cache.Clear() // the files have the same blocks
	}
	if time.Since(s.swept) >= s.pace.sweep {
		s.swept = time.Now()
		s.sweep()
	}
	if time.Since(s.links.patrolled) >= s.pace.patrol {
		s.patrol()
	}
}
