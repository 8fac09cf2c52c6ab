package origin

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// reverted reports whether a reboot or a new mount may have put back an earlier content of the folders or of the state,
// as the end of an overlay in memory does. That content looks like a whole copy, or like a person's edit, and must be
// taken for neither.
func (s *State) reverted(boot string, verdicts []storage.Verdict) bool {
	rebooted := s.Boot != "" && s.Boot != boot
	if rebooted && verdicts[len(verdicts)-1].Lifetime == storage.InMemory {
		// A state that lies in memory cannot know how many boots it has missed.
		return true
	}
	return slices.ContainsFunc(verdicts, func(v storage.Verdict) bool {
		instance, wasInMemory := s.InMemory[AsInJSON(v.Dir)]
		return wasInMemory && (rebooted || v.Instance != instance)
	})
}

// leaveMemory forgets the mounts of each folder that was in memory and is not any more. Otherwise the device would wait
// for a mount that has nothing to bring back.
func (s *State) leaveMemory(inMemory map[string]string) {
	for i, old := range s.Folders {
		_, was := s.InMemory[old.Path]
		if _, is := inMemory[old.Path]; was && !is {
			s.Folders[i].Mount = ""
			s.Folders[i].Bind = ""
		}
	}
}

// NoteBoot records the present boot, and which parts of the copy lie in memory. verdicts has one element for each
// folder, and a last one for the directory of the state. If reverted is true, the caller must call Revert.
func (s *State) NoteBoot(boot string, verdicts []storage.Verdict) (reverted, changed bool) {
	reverted = s.reverted(boot, verdicts)
	inMemory := map[string]string{}
	for _, v := range verdicts {
		if v.Lifetime == storage.InMemory {
			inMemory[AsInJSON(v.Dir)] = v.Instance
		}
	}
	s.leaveMemory(inMemory)
	changed = !maps.Equal(inMemory, s.InMemory)
	s.Boot = boot
	s.InMemory = inMemory
	return reverted, changed
}

// Revert records that the folders may have an earlier content, which is neither a version nor an edit.
func (s *State) Revert() {
	s.AwaitsMount = false
	s.invalidate(s.Reason, Foreign)
}

// Renumber records that a folder is still the same, although it has a new inode.
func (s *State) Renumber(dir string, inode uint64) {
	if i := slices.IndexFunc(s.Folders, func(m Mark) bool { return m.Path == AsInJSON(dir) }); i >= 0 {
		s.Folders[i].Inode = inode
	}
}
