package capture

import (
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// filesPerPoll is the number of files that each Capture checks for a new name.
const filesPerPoll = 128

// links has the files with several names. A write through a name outside of the folders causes no event,
// and neither does the making of that name.
type links struct {
	paths    map[string]bool
	inodes   map[uint64]use // of those that have changed; their other names may not be in paths yet
	unpolled []string       // the files that the present round has yet to check
}

func (l *links) note(p string, e *tree.Entry) {
	delete(l.paths, p)
	if e != nil && e.Stamp.Linked {
		l.paths[p] = true
		l.inodes[e.Stamp.Inode] = useOpen
	}
}

// checkLinked marks the files with several names whose stamps have changed.
func (s *scanner) checkLinked() {
	began := time.Now()
	s.checkStamps(slices.AppendSeq(s.pathsOf(s.links.inodes), maps.Keys(s.links.paths)))
	clear(s.links.inodes)
	s.rereading += time.Since(began)
}

// pollForLinks finds a new name sooner than a sweep does, at a fixed cost.
func (s *scanner) pollForLinks() {
	l := &s.links
	if len(l.unpolled) == 0 {
		l.unpolled = make([]string, 0, s.index.Len())
		for p, e := range s.index.All() {
			if e.Kind == tree.File && !e.Stamp.Linked {
				l.unpolled = append(l.unpolled, p)
			}
		}
	}
	n := min(filesPerPoll, len(l.unpolled))
	for _, p := range l.unpolled[:n] {
		if s.databases[p] == nil && s.folders.IsLinked(p) {
			s.mark(p, false)
		}
	}
	l.unpolled = l.unpolled[n:]
}
