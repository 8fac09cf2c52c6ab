package store

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/origin"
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
	reverted := s.state.Reverted(s.Boot, s.verdicts)
	inMemory := map[string]string{}
	for _, v := range s.verdicts {
		if v.Lifetime == storage.InMemory {
			inMemory[origin.AsInJSON(v.Dir)] = v.Instance
		}
	}
	s.state.LeaveMemory(inMemory)
	changed := !maps.Equal(inMemory, s.state.InMemory)
	s.state.Boot = s.Boot
	s.state.InMemory = inMemory
	switch {
	case reverted:
		s.state.Vacated = false
		return s.invalidate(s.state.Reason, origin.Foreign)
	case changed && len(s.state.Folders) > 0: // Verify saves a new state
		return s.saveState()
	}
	return nil
}

// followRenumbering takes a folder for the same as before if its file system gives it a new number at each mount.
func (s *Store) followRenumbering() {
	for i, root := range s.folders.Roots() {
		at := slices.IndexFunc(s.state.Folders, func(m origin.Mark) bool { return m.Path == origin.AsInJSON(s.Layout.Dirs[i]) })
		if at < 0 || !s.verdicts[i].Renumbers {
			continue
		}
		if e, _ := s.folders.Stat(root); e != nil { // Verify reports the error
			s.state.Folders[at].Inode = e.Stamp.Inode
		}
	}
}
