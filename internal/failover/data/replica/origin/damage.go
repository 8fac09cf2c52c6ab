package origin

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// ListsCorrupt reports whether a file is known to be damaged.
func (s State) ListsCorrupt(p string) bool {
	return slices.ContainsFunc(s.Corrupt, func(listed []byte) bool { return string(listed) == p })
}

// ReasonForAll returns the reason of a saved state that may have any file of the folders.
func (s State) ReasonForAll() history.Reason {
	if s.Reason == history.Edited && len(s.Corrupt) > 0 {
		return history.Damaged
	}
	return s.Reason
}

// NoteDamage names the last file that the card has changed.
func (s *State) NoteDamage(file string, now time.Time) {
	s.DamagedFile = AsInJSON(file)
	s.DamagedAt = now
}

// Spoil keeps the program from damaged folders until their repair.
func (s *State) Spoil(keepsJournal bool) {
	next := Foreign
	if keepsJournal {
		next = Tainted
	}
	s.leave(history.Damaged, next)
}

// AwaitsRepair reports whether foreign folders have stored hashes, as after the loss of the journal.
func (s State) AwaitsRepair() bool {
	return s.Phase == Foreign && s.ID != "" && s.Sums.Content != tree.Unknown && !s.MustKeep()
}

// LoseProof records that the state or the stored hashes of foreign folders are damaged, so nothing vouches for the content.
func (s *State) LoseProof() {
	s.Reason = history.Damaged
}

// ListAllCorrupt records that any file may be damaged.
func (s *State) ListAllCorrupt() {
	s.Corrupt = make([][]byte, MaxEdited+1)
}

// ListCorrupt tells damaged files from the edited ones, until the repair.
func (s *State) ListCorrupt(paths []string) {
	for _, p := range paths {
		if len(s.Corrupt) <= MaxEdited && !s.ListsCorrupt(p) {
			s.Corrupt = append(s.Corrupt, []byte(p))
		}
	}
}

// UnlistCorrupt takes the damaged files that a person has written to for edits.
func (s *State) UnlistCorrupt(written func(p []byte) bool) {
	s.Corrupt = slices.DeleteFunc(s.Corrupt, written)
}

// NoteSuspect names a file that the holder's card may have spoiled.
func (s *State) NoteSuspect(which string) {
	s.Suspect = fmt.Sprintf("%.200s", which)
}
