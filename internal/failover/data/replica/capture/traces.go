package capture

import (
	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// maxTraces limits each table of traces. Beyond it they count as lost.
const maxTraces = 1 << 17

// traces has what inotify has told, since the last version, of changes that are no writes. A rename or a
// chmod gives a file a new stamp, and must not turn its damage into a version.
type traces struct {
	events map[string]uint32      // by path
	moved  map[uint64]*tree.Entry // by inode: the files that have left their paths
	lost   bool                   // some events are missing
}

func (s *scanner) noteTrace(p string, mask uint32) {
	t := &s.traces
	if t.events == nil {
		t.events = map[string]uint32{}
		t.moved = map[uint64]*tree.Entry{}
	}
	if len(t.events) >= maxTraces || len(t.moved) >= maxTraces {
		t.lost = true
		return
	}
	t.events[p] |= mask
	if mask&unix.IN_MOVED_FROM == 0 {
		return
	}
	note := func(p string, e *tree.Entry) {
		if e.Is(tree.File) && s.isProven(p, e) && t.events[p]&(unix.IN_MODIFY|unix.IN_CLOSE_WRITE) == 0 && !s.written[p] {
			t.moved[e.Stamp.Inode] = e
		}
	}
	note(p, s.get(p))
	if s.get(p).Is(tree.Dir) {
		for below := range s.index.Paths() {
			if fspath.Within(below, p) {
				note(below, s.get(below))
			}
		}
	}
}

// touched reports whether a new date may come from touch(1), and not from a write through mmap.
func (s *scanner) touched(p string, good *tree.Entry) bool {
	return s.traces.events[p]&unix.IN_ATTRIB != 0 && s.mapped.uses[good.Stamp.Inode]&(useMapped|useDirect) == 0
}

// tracesTell reports whether the events explain the new stamp of a file, and none of them is a write. A file that
// has come to a new directory has none: it may have been written there before the directory was watched.
func (s *scanner) tracesTell(p string, good, found *tree.Entry) bool {
	events := s.traces.events[p]
	explained := events&(unix.IN_ATTRIB|unix.IN_MOVED_TO) != 0 && events&unix.IN_CLOSE_WRITE == 0
	return explained && !s.traces.lost && !good.Stamp.Linked && !found.Stamp.Linked
}
