package capture

import (
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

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
	if s.staged || s.listIsDue() {
		s.checkStamps(s.relist())
	} else {
		s.checkStamps(s.mapped.paths)
	}
}

func (s *scanner) listIsDue() bool {
	age := time.Since(s.mapped.listed)
	if age < listEvery && s.stampsTell() {
		return false
	}
	return !s.pace.quiet || s.opens.lately(s.directories) || age >= s.pace.list
}

// relist finds the files that the program can write to. It returns them together with those of the last list.
func (s *scanner) relist() []string {
	m := &s.mapped
	former := m.paths
	m.listed = time.Now()
	uses := s.listUses()
	if !m.outdated && maps.Equal(uses, m.uses) {
		return former
	}
	m.uses = uses
	m.paths = s.pathsOf(uses)
	m.outdated = false
	return slices.Concat(former, m.paths)
}

// directories returns the absolute paths of all watched directories, or nil if they are too many for opens.
func (s *scanner) directories() (dirs []string) {
	if len(s.watcher.watches) > maxOpensDirs {
		return nil
	}
	for p := range s.watcher.watches {
		dirs = append(dirs, s.folders.Abs(p))
	}
	return dirs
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
