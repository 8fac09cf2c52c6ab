package store

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// Storage returns the verdicts on the file systems of the folders, and last on that of the private directory.
func (s *Store) Storage() []storage.Verdict { return s.verdicts }

// judgeStorage fits the state to what the file systems have kept.
func (s *Store) judgeStorage() error {
	if s.Judge == nil {
		return nil
	}
	for _, dir := range append(slices.Clone(s.Layout.Dirs), s.Dir) {
		s.verdicts = append(s.verdicts, s.Judge(dir))
	}
	s.followRenumbering()
	reverted, changed := s.state.NoteBoot(s.Boot, s.verdicts)
	switch {
	case reverted:
		s.letGo()
		s.state.Revert()
		return s.settle()
	case changed && len(s.state.Folders) > 0: // Verify saves a new state
		return s.saveState()
	}
	return nil
}

// followRenumbering takes a folder for the same as before if its file system gives it a new number at each mount.
func (s *Store) followRenumbering() {
	for i, root := range s.folders.Roots() {
		if !s.verdicts[i].Renumbers {
			continue
		}
		if e, _ := s.folders.Stat(root); e != nil { // Verify reports the error
			s.state.Renumber(s.Layout.Dirs[i], e.Stamp.Inode)
		}
	}
}
