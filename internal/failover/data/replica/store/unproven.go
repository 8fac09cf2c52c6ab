package store

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A holder of release 0.4 or earlier could miss a write. Its stored hashes, and the copies of its standbys,
// then lack that write for good. So on a device where the program has run, hashes without the mark of proof say
// nothing about the card, and the files may be the only sound ones. Those of a standby describe what it has received.

// hashesUnproven reports whether the stored hashes may lack a write of the program.
func (s *Store) hashesUnproven() bool {
	return s.hashes.Index != nil && !s.hashes.proven && s.state.Phase.Author()
}

// distrustHashes keeps unproven hashes from describing the folders. It comes before the first Checkpoint.
func (s *Store) distrustHashes(ctx context.Context) error {
	if !s.hashesUnproven() || s.state.Replaying > 0 {
		return nil
	}
	if err := s.Verify(ctx); err != nil {
		return err
	}
	switch {
	case !s.hashesUnproven() || !s.hashesFit():
		return nil
	case !s.Behind():
		s.letGo()
		s.state.Unseal()
		return s.settle()
	case s.state.Phase == origin.HandedOver:
		return s.proveHashes(ctx)
	}
	return nil // a Scan has read the folders before the journal took a version
}

// proveHashes reads the folders before the versions of the next holder are mixed into them. The files that differ
// are treated like a person's edits.
func (s *Store) proveHashes(ctx context.Context) error {
	found, _, err := s.readAll(ctx, tree.KeyOf(s.hashes.id), new(tree.Index))
	if err != nil {
		return err
	}
	differing := s.unexpected(found)
	if len(differing) == 0 {
		return s.Record(s.hashes.Index, s.hashes.id)
	}
	var paths []string
	for _, p := range differing {
		paths = append(paths, family(p)...)
	}
	if len(paths) > origin.MaxEdited {
		paths = s.folders.Roots()
	}
	s.letGo()
	s.state.ShieldMissed(s.folders.Abs(differing[0]), paths)
	return s.settle()
}

// unexpected returns the sorted paths of the files that differ from their stored hashes without a sign of a write.
func (s *Store) unexpected(found *tree.Index) (paths []string) {
	for p, e := range found.All() {
		if known := s.expected(p, e); known != nil && known.Hashes.Sum() != e.Hashes.Sum() {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	return paths
}
