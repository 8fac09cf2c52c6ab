package capture

import (
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// listMappedEvery is the pause between two searches for mapped files while nothing else changes.
const listMappedEvery = 2 * time.Second

// mapped has the files that the program may write through mmap. Such a write causes no event, but the
// first one after a writeback changes the stamp.
type mapped struct {
	uses     map[uint64]use // by inode
	paths    []string
	listed   time.Time
	outdated bool // a path has got another inode
	ran      bool // the program has had a process
}

// checkMapped marks the mapped files whose stamps have changed.
func (s *scanner) checkMapped() {
	m := &s.mapped
	paths := m.paths
	if s.staged || !s.stampsTell() || time.Since(m.listed) >= listMappedEvery {
		m.listed = time.Now()
		if uses := s.listUses(); m.outdated || !maps.Equal(uses, m.uses) {
			m.uses = uses
			m.paths = s.pathsOf(uses)
			m.outdated = false
			paths = slices.Concat(paths, m.paths)
		}
	}
	s.checkStamps(paths)
}

func (s *scanner) stampsTell() bool {
	return !slices.ContainsFunc(s.folders.Roots(), func(root string) bool { return !s.folders.StampsMappedWrites(root) })
}

func (s *scanner) listUses() map[uint64]use {
	pids := s.program.Processes()
	s.mapped.ran = s.mapped.ran || len(pids) > 0
	return usesOf(pids)
}

// mayHideWrites reports whether the program may have written to a file without an event or a new stamp.
// first says that the stamp is older than the program.
func (s *scanner) mayHideWrites(p string, e *tree.Entry, first bool) bool {
	u := s.listUses()[e.Stamp.Inode] | s.mapped.uses[e.Stamp.Inode]
	if !s.folders.StampsMappedWrites(p) {
		return s.mapped.ran
	}
	return !first && u&(useMapped|useDirect) != 0
}
