package store

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The restore points of formats 1 and 2 lead back from the folders. Open gives them an anchor, which takes no room,
// and from then on they borrow like any other state. They are converted one by one, when there is room for all.
// Each leaves its old list only after it is durable in the new one.

// upgradeBytes limits the files that are packed for those points before the program may overwrite them.
const upgradeBytes = 1 << 30

func (s *Store) openOlder() (err error) {
	s.older, err = undochain.Open(undochain.Config{
		Path: s.path(), Marks: &s.state.Marks, SaveMarks: s.saveState, NextNumber: s.state.nextNumber, LoadHashes: s.loadAnchor,
		OnDamage: func(name string) { s.noteDamage(s.shown(name)) },
	})
	if err != nil {
		return err
	}
	s.state.LastNumber = max(s.state.LastNumber, s.state.Generation, s.older.LastNumber)
	return s.older.ListSets()
}

func (s *Store) migrating() bool   { return s.state.Anchor != nil }
func (s *Store) needsAnchor() bool { return s.state.Generation != 0 && !s.migrating() }

// upgrade comes before anything else can change the folders or their hashes.
func (s *Store) upgrade(ctx context.Context) error {
	if s.state.Generation != 0 {
		if err := s.anchorChain(ctx); err != nil {
			return err
		}
	}
	if points := s.older.Points(); len(points) > 0 {
		err := s.packBorrowed(ctx, points[0])
		if err != nil && !IsFull(err) && !errors.Is(err, ErrNoPoint) && !errors.Is(err, history.ErrMissingBlock) {
			return err
		}
	}
	return s.older.Tidy()
}

func (s *Store) anchorChain(ctx context.Context) error {
	if s.needsAnchor() && s.state.Replaying > 0 { // its point leads back from the result
		if err := s.Checkpoint(ctx); err != nil {
			return err
		}
	}
	if s.needsAnchor() && (s.older.HasChain() || s.Behind()) {
		if err := s.linkHashes(ctx); err != nil {
			return err
		}
	}
	if a := s.state.Anchor; a != nil {
		s.state.LastOlder = a.Number
		a.Folders = s.state.dirs()
	}
	if s.state.Loss.Point == s.state.Generation && !s.hasPoint(s.state.Generation) {
		s.state.Loss.Point = 0
	}
	s.state.Generation = 0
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
	if _, differs := errors.AsType[damageError](err); differs {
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
	s.state.Saved = s.state.Whole && s.owesPoint() // those formats have listed it already
	s.state.Anchor = &undochain.Anchor{
		Header: undochain.Header{Commit: s.state.Commit, Reason: s.state.Reason, Made: time.Now()},
		Number: s.state.Generation, HashesID: s.hashes.id, HashesEnd: s.hashes.end, Hidden: !s.state.Saved,
	}
}

func (s *Store) loadAnchor(end int64) (*tree.Index, error) {
	if s.hashes.keyed(s.state.Anchor.HashesID) && s.hashes.end == end && sameFiles(s.hashes.Sums(), s.state.Anchor.Sums) {
		return s.hashes.Clone(), nil
	}
	h, err := loadHashes(s.path(undochain.HashesName), end)
	return h.Index, err
}

// MigrationNeeds returns the room for lack of which the restore points are not converted, or 0.
func (s *Store) MigrationNeeds() int64 {
	if !s.migrating() || s.upkeep.converting {
		return 0
	}
	// Both forms exist for a while, and the new one must then be within its share of the room.
	lists := int64(len(s.older.Points())) * 2 * tree.BlockSize
	return max(s.older.ChainSize()/2*3+lists+s.pointBytes()-s.room(), 0)
}

func (s *Store) migrate(ctx context.Context) error {
	if err := s.older.ListSets(); err != nil {
		return err
	}
	s.upkeep.converting = s.MigrationNeeds() == 0
	began := time.Now()
	for _, state := range s.older.Points() {
		if !s.upkeep.converting || time.Since(began) >= upkeepFor {
			break
		}
		err := s.convert(ctx, state)
		if IsFull(err) {
			s.upkeep.converting = false
		} else if err != nil && !errors.Is(err, ErrNoPoint) {
			return err
		}
	}
	return nil
}

func (s *Store) convert(ctx context.Context, state history.State) error {
	if !slices.ContainsFunc(s.history.List(), func(done history.State) bool { return done.Number == state.Number }) {
		past, content, err := s.readOlder(ctx, state)
		if err != nil {
			return err
		}
		defer past.Close()
		k := packer{history: s.history, index: content.Index, paths: content.Index.SortedPaths()}
		k.skip = func(_ string, _ int64, hash uint64) bool { return !content.Blocks.Has(hash) || s.history.Has(hash) }
		if err := k.run(ctx, past.Snapshot.Read, s.room()-s.growth.bytes, toTheEnd); err != nil {
			return err
		}
		past.Runtime = s.upkeep.runtime() // its date may be wrong, so it gets a whole life
		if err := s.history.Save(past.State, content.Index, nil); err != nil {
			return err
		}
	}
	return s.older.Drop(state.Number)
}

// packBorrowed packs the newest files of an old point, so that it stands alone.
func (s *Store) packBorrowed(ctx context.Context, state history.State) error {
	past, content, err := s.readOlder(ctx, state)
	if err != nil {
		return err
	}
	defer past.Close()
	k := packer{history: s.history, index: past.List, paths: newestFiles(past.List, min(upgradeBytes, s.limits().Copy))}
	k.skip = func(p string, n int64, hash uint64) bool {
		if content.Blocks.Has(hash) || s.history.Has(hash) {
			return true
		}
		return past.Index.Get(p) == nil && past.Snapshot.Read(p, n, new(tree.Block)) != nil // see Wanted
	}
	return k.run(ctx, past.Snapshot.Read, s.room(), toTheEnd)
}

func (s *Store) readOlder(ctx context.Context, state history.State) (*Past, undochain.Content, error) {
	if state.Kept {
		state.Lineage = tree.Lineage(s.hashes.id)
	}
	if state.Folders == nil {
		state.Folders = s.Layout.Dirs
	}
	content, err := s.older.Read(ctx, state, s.Layout)
	if err != nil {
		return nil, content, err
	}
	lender := s.lender()
	if content.Set != nil {
		lender = history.Lender{Folders: content.Set, Index: content.Index}
	}
	lender.Older = content.Blocks
	past := &Past{Snapshot: new(history.Snapshot), store: s, set: content.Set}
	s.addMissingDirs(content.Index)
	snapshot, err := s.history.Resolve(ctx, state, content.Index, lender)
	if err != nil {
		past.Close()
		return nil, content, err
	}
	past.Snapshot = snapshot
	return past, content, nil
}

// KeptSets returns the directory with the files that format 1 has kept, or "".
func (s *Store) KeptSets() string {
	if len(s.state.KeptSets) == 0 {
		return ""
	}
	return s.shown(undochain.SetsName)
}

// Find answers a holder of format 2, which asks for the blocks that its program has overwritten.
func (s *Store) Find(ctx context.Context, wants undochain.Wants) ([][]byte, error) {
	blocks, err := s.history.Resolve(ctx, history.State{Lineage: wants.Lineage}, new(tree.Index), history.Lender{Folders: s.folders})
	if err != nil {
		return nil, err
	}
	defer blocks.Close()
	return wants.Answer(blocks)
}

// Wanted returns the blocks that the newest point of format 2 lacks. The older ones borrow no others. The result
// has no Lineage if that point stands alone, or if there is none.
func (s *Store) Wanted(ctx context.Context) (undochain.Wants, error) {
	points := slices.DeleteFunc(s.Points(), func(p Point) bool { return p.Kept || p.Number > s.state.LastOlder })
	if len(points) == 0 {
		return undochain.Wants{}, nil
	}
	past, err := s.Past(ctx, points[len(points)-1].Number)
	if err != nil {
		return undochain.Wants{}, err
	}
	defer past.Close()
	if past.StandsAlone() {
		return undochain.Wants{}, nil
	}
	return undochain.WantsOf(ctx, past.Snapshot)
}

// Supply stores the blocks that another device has found.
func (s *Store) Supply(lineage string, blocks [][]byte) error {
	if s.roomForPoint() <= 0 {
		return ErrFull
	}
	for _, data := range blocks {
		var block tree.Block
		copy(block[:], data)
		if err := s.history.Add(tree.KeyOf(lineage).Hash(&block), &block); err != nil {
			return err
		}
	}
	s.reviewSoon()
	return s.history.Flush()
}
