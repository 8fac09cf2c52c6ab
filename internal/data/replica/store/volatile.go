package store

import (
	"maps"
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
	reverted := s.state.reverted(s.Boot, s.verdicts)
	inMemory := map[string]string{}
	for _, v := range s.verdicts {
		if v.Lifetime == storage.InMemory {
			inMemory[asInJSON(v.Dir)] = v.Instance
		}
	}
	s.state.leaveMemory(inMemory)
	changed := !maps.Equal(inMemory, s.state.InMemory)
	s.state.Boot = s.Boot
	s.state.InMemory = inMemory
	switch {
	case reverted:
		s.state.Vacated = false
		return s.invalidate(s.state.Reason, foreign)
	case changed && len(s.state.Folders) > 0: // Verify saves a new state
		return s.saveState()
	}
	return nil
}

// reverted reports whether a reboot or a new mount may have put back an earlier content of the folders or of the state, as
// the end of an overlay in memory does. That content looks like a whole copy, or like the edit of a person, and must be neither.
func (s *state) reverted(boot string, verdicts []storage.Verdict) bool {
	rebooted := s.Boot != "" && s.Boot != boot
	if rebooted && verdicts[len(verdicts)-1].Lifetime == storage.InMemory {
		return true // a state in memory cannot know how many boots it has missed
	}
	return slices.ContainsFunc(verdicts, func(v storage.Verdict) bool {
		instance, wasInMemory := s.InMemory[asInJSON(v.Dir)]
		return wasInMemory && (rebooted || v.Instance != instance)
	})
}

// leaveMemory waits for no mount of a folder that was in memory, and is not now: that mount has nothing to bring back.
func (s *state) leaveMemory(inMemory map[string]string) {
	for i, old := range s.Folders {
		_, was := s.InMemory[old.Path]
		if _, is := inMemory[old.Path]; was && !is {
			s.Folders[i].Mount = ""
			s.Folders[i].Bind = ""
		}
	}
}

// followRenumbering takes a folder for the same as before if its file system gives it a new number at each mount.
func (s *Store) followRenumbering() {
	for i, root := range s.folders.Roots() {
		at := slices.IndexFunc(s.state.Folders, func(m folderMark) bool { return m.Path == asInJSON(s.Layout.Dirs[i]) })
		if at < 0 || !s.verdicts[i].Renumbers {
			continue
		}
		if e, _ := s.folders.Stat(root); e != nil { // Verify reports the error
			s.state.Folders[at].Inode = e.Stamp.Inode
		}
	}
}
