package origin

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// Reverted reports whether a reboot or a new mount may have put back an earlier content of the folders or of the state, as
// the end of an overlay in memory does. That content looks like a whole copy, or like the edit of a person, and must be neither.
func (s *State) Reverted(boot string, verdicts []storage.Verdict) bool {
	rebooted := s.Boot != "" && s.Boot != boot
	if rebooted && verdicts[len(verdicts)-1].Lifetime == storage.InMemory {
		return true // a state in memory cannot know how many boots it has missed
	}
	return slices.ContainsFunc(verdicts, func(v storage.Verdict) bool {
		instance, wasInMemory := s.InMemory[AsInJSON(v.Dir)]
		return wasInMemory && (rebooted || v.Instance != instance)
	})
}

// LeaveMemory waits for no mount of a folder that was in memory, and is not now: that mount has nothing to bring back.
func (s *State) LeaveMemory(inMemory map[string]string) {
	for i, old := range s.Folders {
		_, was := s.InMemory[old.Path]
		if _, is := inMemory[old.Path]; was && !is {
			s.Folders[i].Mount = ""
			s.Folders[i].Bind = ""
		}
	}
}
