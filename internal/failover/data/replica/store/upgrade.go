package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The restore points of formats 1 and 2 lead back from the folders. Open gives them an anchor, which takes no room, and
// has package undochain convert them. If that lacks the room, the copy works all the same, and protects the blocks of
// the anchor until a later Open succeeds.

func (s *Store) needsAnchor() bool { return s.state.Generation != 0 && s.state.Anchor == nil }

func (s *Store) openOlder() (*undochain.Dir, error) {
	return undochain.Open(undochain.Config{
		Path: s.path(), Layout: s.Layout, States: s.states, Ledger: &s.state.Ledger, Marks: &s.state.Marks, SaveMarks: s.saveState,
		Room: host{s}.Room, Spare: s.Reserve / 2, Paused: s.Paused,
		LoadHashes: s.loadAnchor, OnDamage: func(name string) { s.noteDamage(s.shown(name)) },
	})
}

// upgrade comes before anything else can change the folders or their hashes.
func (s *Store) upgrade(ctx context.Context, older *undochain.Dir) (err error) {
	if s.state.Generation != 0 {
		if err := s.anchorChain(ctx, older); err != nil {
			return err
		}
	}
	s.unconverted, err = older.Convert(ctx, tree.Lineage(cmp.Or(s.hashes.id, s.state.ID)))
	if missing, short := errors.AsType[undochain.Shortage](s.unconverted); short {
		s.unconverted = errNeeds(s.Dir, int64(missing))
	}
	return err
}

// Unconverted returns the reason why Open has left saved states in an earlier format, or nil. They are not listed.
func (s *Store) Unconverted() error { return s.unconverted }

func (h host) Outside() *saved.Outside {
	a := h.state.Anchor
	if a == nil {
		return nil
	}
	borrowed := func() (*tree.Index, error) { return h.loadAnchor(a.HashesEnd) }
	return &saved.Outside{Last: a.Number, Lineage: tree.Lineage(a.HashesID), Borrowed: borrowed}
}

func (s *Store) anchorChain(ctx context.Context, older *undochain.Dir) error {
	if s.needsAnchor() && s.state.Replaying > 0 { // its point leads back from the result
		if err := s.Checkpoint(ctx); err != nil {
			return err
		}
	}
	if s.state.Format == 1 && s.state.Phase == origin.Following {
		if err := s.removeStaleCompanions(ctx); err != nil {
			return err
		}
	}
	if s.needsAnchor() && (older.HasChain() || s.Behind()) {
		if err := s.linkHashes(ctx); err != nil {
			return err
		}
	}
	s.state.CloseChain(older.HasState)
	return s.saveState()
}

// removeStaleCompanions handles a standby of format 1, where --exclude could leave the WAL of an earlier state beside a
// database. Verify would take that file for an edit, so it becomes a kept state first.
func (s *Store) removeStaleCompanions(ctx context.Context) error {
	stale, err := s.folders.StaleCompanions(ctx, s.state.Sums.Outline)
	if err != nil || len(stale) == 0 {
		return err
	}
	paths := slices.Collect(maps.Keys(stale))
	if err := s.keepPart(ctx, stale, packstore.Failover); err != nil {
		return err
	}
	for _, p := range paths {
		if err := s.applier.apply(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return err
		}
	}
	return s.applier.finish()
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
	s.state.AnchorChain(s.hashes.id, s.hashes.end, s.owesPoint(), time.Now())
	return smallfile.SyncDir(s.path())
}

func (s *Store) loadAnchor(end int64) (*tree.Index, error) {
	if s.hashes.keyed(s.state.Anchor.HashesID) && s.hashes.end == end && s.hashes.Sums().SameFiles(s.state.Anchor.Sums) {
		return s.hashes.Clone(), nil
	}
	h, err := loadHashes(s.path(undochain.HashesName), end)
	return h.Index, err
}
