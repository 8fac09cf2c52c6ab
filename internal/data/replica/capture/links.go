package capture

import (
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// patrolFiles is the number of files that each Capture checks for a new name.
const patrolFiles = 128

// links has the files with several names. A write through a name outside of the folders causes no event,
// and neither does the making of that name.
type links struct {
	paths  map[string]bool
	inodes map[uint64]use // of those that have changed; their other names may not be in paths yet
	patrol []string       // the files that the present round has yet to check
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

// patrol finds a new name sooner than a sweep does, at a fixed cost.
func (s *scanner) patrol() {
	l := &s.links
	if len(l.patrol) == 0 {
		l.patrol = make([]string, 0, s.index.Len())
		for p, e := range s.index.All() {
			if e.Kind == tree.File && !e.Stamp.Linked {
				l.patrol = append(l.patrol, p)
			}
		}
	}
	n := min(patrolFiles, len(l.patrol))
	for _, p := range l.patrol[:n] {
		if s.databases[p] == nil && s.folders.IsLinked(p) {
			s.mark(p, false)
		}
	}
	l.patrol = l.patrol[n:]
}
