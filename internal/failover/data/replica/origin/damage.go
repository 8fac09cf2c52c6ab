package origin

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// ListsCorrupt reports whether a file is known to be damaged.
func (s State) ListsCorrupt(p string) bool {
	return slices.ContainsFunc(s.Corrupt, func(listed []byte) bool { return string(listed) == p })
}

// ReasonForAll returns the reason for a saved state that has all files of the folders. Edited files together with
// damaged ones count as damaged, so that the damage is not offered as a person's edit.
func (s State) ReasonForAll() packstore.Reason {
	if s.Reason == packstore.Edited && len(s.Corrupt) > 0 {
		return packstore.Damaged
	}
	return s.Reason
}

// NoteDamage records the last file that the card has damaged.
func (s *State) NoteDamage(file string, now time.Time) {
	s.DamagedFile = AsInJSON(file)
	s.DamagedAt = now
}

// MarkDamaged keeps the program from starting on damaged folders until they are repaired. keepsJournal says that the
// journal has versions that the folders lack.
func (s *State) MarkDamaged(keepsJournal bool) {
	next := Foreign
	if keepsJournal {
		next = Tainted
	}
	s.invalidate(packstore.Damaged, next)
}

// AwaitsRepair reports whether foreign folders still have stored hashes that describe them, as after the loss of the
// journal.
func (s State) AwaitsRepair() bool {
	return s.Phase == Foreign && s.ID != "" && s.Sums.Content != tree.Unknown && !s.MustKeep()
}

// LoseProof records that the state or the stored hashes of foreign folders are damaged, so that nothing vouches for the
// content.
func (s *State) LoseProof() {
	s.Reason = packstore.Damaged
}

// ListAllCorrupt records that any file may be damaged.
func (s *State) ListAllCorrupt() {
	s.Corrupt = make([][]byte, MaxEdited+1)
}

// ListCorrupt records damaged files, so that they are told from edited files until the repair.
func (s *State) ListCorrupt(paths []string) {
	for _, p := range paths {
		if len(s.Corrupt) <= MaxEdited && !s.ListsCorrupt(p) {
			s.Corrupt = append(s.Corrupt, []byte(p))
		}
	}
}

// UnlistCorrupt removes from the list the damaged files that a person has since written to. They then count as edited.
func (s *State) UnlistCorrupt(written func(p []byte) bool) {
	s.Corrupt = slices.DeleteFunc(s.Corrupt, written)
}

// NoteSuspect records a file that the holder's card may have damaged.
func (s *State) NoteSuspect(which string) {
	s.Suspect = fmt.Sprintf("%.200s", which)
}
