package capture

import (
	"maps"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// removals has the names that were removed or moved away since the last version, also if they are back. A file that
// another one replaces by a rename is not among them.
type removals struct {
	paths map[string]bool
	lost  bool // paths lacks some
}

func (r *removals) note(p string, mask uint32) {
	switch {
	case mask&(unix.IN_DELETE|unix.IN_MOVED_FROM) == 0:
	case len(r.paths) >= maxTraces:
		r.lost = true
	default:
		r.paths[p] = true
	}
}

// covers reports whether a path or a directory above it was removed.
func (r *removals) covers(p string) bool {
	for !r.paths[p] && !tree.IsRoot(p) {
		p = path.Dir(p)
	}
	return r.paths[p]
}

// forgetRemovals keeps those that the index does not show yet.
func (s *scanner) forgetRemovals() {
	s.removals.lost = false
	maps.DeleteFunc(s.removals.paths, func(p string, _ bool) bool {
		_, pending := s.dirty[p]
		return !pending
	})
}

// Emptied reports whether a folder may have lost all files of the last version, whatever it has got since. It is for
// the function that CaptureUnless asks.
func (s *Source) Emptied() bool {
	if s.removals.lost {
		return true
	}
	suspects := map[string]bool{} // folders; true once a removed file is found
	for p := range s.removals.paths {
		if s.published.Get(p) != nil {
			root, _, _ := strings.Cut(p, "/")
			suspects[root] = false
		}
	}
	for p, e := range s.published.All() {
		root, _, _ := strings.Cut(p, "/")
		switch _, suspect := suspects[root]; {
		case len(suspects) == 0:
			return false
		case !suspect || e.Kind == tree.Dir:
		case s.removals.covers(p):
			suspects[root] = true
		default:
			delete(suspects, root)
		}
	}
	for _, hadFiles := range suspects {
		if hadFiles {
			return true
		}
	}
	return false
}
