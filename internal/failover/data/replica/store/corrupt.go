package store

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A Scan stores the hashes of the folders as it finds them, so that the holder repairs what differs. Then nothing tells a
// damaged file from an edited one any more, and a person who brings an edit back would bring the damage to all devices.
// So the state lists the damaged files until the repair.

// noteCorrupt takes the result of a Scan, before it replaces the stored hashes.
func (s *Store) noteCorrupt(id string, found *tree.Index) error {
	// Hashes that were durable, or that lie on a bad card, were not torn by a power cut.
	badCard := s.state.Sums.Content > tree.Unknown || s.state.DamagedFile != ""
	if s.state.Reason == packstore.Edited && badCard && s.hashesCutShort() {
		s.state.ListAllCorrupt()
		s.noteDamage(s.shown(hashesName))
		return s.saveState()
	}
	if err := s.unlistWritten(found); err != nil {
		return err
	}
	if !s.hashes.keyed(id) || !s.hashesProveCorruption() {
		return nil
	}
	paths := slices.DeleteFunc(s.unexpected(found), func(p string) bool {
		return found.Get(p).Stamp.Changed > s.hashes.at.UnixNano() // somebody has written it, and set its date back
	})
	if len(paths) == 0 {
		return nil
	}
	s.state.ListCorrupt(paths)
	return s.NoteDamage(paths[0])
}

// unlistWritten takes the damaged files that a person has written to for edits, which must not be lost.
func (s *Store) unlistWritten(found *tree.Index) (err error) {
	listed := len(s.state.Corrupt)
	if listed == 0 || listed > origin.MaxEdited || s.hashes.Index == nil {
		return nil
	}
	since := s.hashes.at
	if s.state.Phase == origin.Filling {
		if since, err = s.filledUntil(); err != nil {
			return err
		}
	}
	s.state.UnlistCorrupt(func(p []byte) bool {
		e := found.Get(string(p))
		return e == nil || e.Stamp.Changed > since.UnixNano() || (s.state.Phase != origin.Filling && s.expected(string(p), e) == nil)
	})
	if len(s.state.Corrupt) == listed {
		return nil
	}
	return s.saveState()
}

// hashesProveCorruption reports whether only the card can have changed a file that looks as in the stored hashes. The Store
// itself sets dates back, and a power cut may have taken the date of the program's last write.
func (s *Store) hashesProveCorruption() bool {
	replayedSince := s.state.Edit.Final && !s.hashesFit()
	mayBeCutOff := !s.state.Ended && s.state.Version == s.state.Version.Live()
	return s.hashes.proven && s.state.Phase != origin.Filling && !replayedSince && !mayBeCutOff
}

// dropCorrupt removes the damaged files from those of an edit, unless a person has written to them since. It reports
// false if the edit is not mixed with damage, or with more than the state can list.
func (s *Store) dropCorrupt(files map[string]*tree.Entry) bool {
	if s.state.ReasonForAll() == s.state.Reason || len(s.state.Corrupt) > origin.MaxEdited || s.hashes.Index == nil {
		return false
	}
	maps.DeleteFunc(files, func(p string, e *tree.Entry) bool {
		return s.state.ListsCorrupt(p) && s.expected(p, e) != nil
	})
	return true
}
