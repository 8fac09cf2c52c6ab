package store

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The restore points of formats 1 and 2 lead back from the folders. Open gives them an anchor, which takes no room,
// and from then on they borrow like any other state until package saved has converted them.

func (s *Store) needsAnchor() bool { return s.state.Generation != 0 && !s.states.Migrating() }

// upgrade comes before anything else can change the folders or their hashes.
func (s *Store) upgrade(ctx context.Context) error {
	if s.state.Generation != 0 {
		if err := s.anchorChain(ctx); err != nil {
			return err
		}
	}
	return s.states.SecureOlder(ctx)
}

func (s *Store) anchorChain(ctx context.Context) error {
	if s.needsAnchor() && s.state.Replaying > 0 { // its point leads back from the result
		if err := s.Checkpoint(ctx); err != nil {
			return err
		}
	}
	if s.needsAnchor() && (s.states.HasOlder() || s.Behind()) {
		if err := s.linkHashes(ctx); err != nil {
			return err
		}
	}
	s.state.CloseChain(s.states.HasState)
	return s.saveState()
}

// linkHashes makes the stored hashes the anchor. Without any, edited or damaged folders lead back to no point.
func (s *Store) linkHashes(ctx context.Context) error {
	if !s.hashesFit() {
		if err := s.Verify(ctx); err != nil {
			return err
		}
	}
	err := s.recoverHashes(ctx, s.state.ID)
	if _, differs := errors.AsType[saved.DamageError](err); differs {
		return nil
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(s.path(undochain.HashesName)); err != nil {
		return err
	}
	if err := os.Link(s.path(hashesName), s.path(undochain.HashesName)); err != nil {
		return err
	}
	s.setAnchor()
	return smallfile.SyncDir(s.path())
}

func (s *Store) setAnchor() {
	s.state.AnchorChain(s.hashes.id, s.hashes.end, s.owesPoint(), time.Now())
}

func (s *Store) loadAnchor(end int64) (*tree.Index, error) {
	if s.hashes.keyed(s.state.Anchor.HashesID) && s.hashes.end == end && s.hashes.Sums().SameFiles(s.state.Anchor.Sums) {
		return s.hashes.Clone(), nil
	}
	h, err := loadHashes(s.path(undochain.HashesName), end)
	return h.Index, err
}

// KeptSets returns the directory with the files that format 1 has kept, or "".
func (s *Store) KeptSets() string {
	if len(s.state.KeptSets) == 0 {
		return ""
	}
	return s.shown(undochain.SetsName)
}
