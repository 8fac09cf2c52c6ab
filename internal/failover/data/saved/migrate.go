package saved

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The restore points of formats 1 and 2 are called older points here. They are converted one by one, once there is room
// for all. Each leaves its old list only after it is durable in the new format.

// HasOlder reports whether there are files of older points.
func (st *States) HasOlder() bool { return st.older.HasChain() }

// SecureOlder packs the blocks that the older points borrow from the folders, before the program can overwrite them. It
// is called after Open, once those points have their anchor.
func (st *States) SecureOlder(ctx context.Context) error {
	if err := st.older.Tidy(); err != nil {
		return err
	}
	if !st.Migrating() {
		return nil
	}
	if err := st.packOlder(ctx); !errors.Is(err, ErrNoState) && !IsFull(err) {
		return err
	}
	return nil
}

// upgradeBytes limits the files that are packed for the older points while the program waits.
const upgradeBytes = 1 << 30

// packOlder packs the most recently changed files of the newest older point. The points before that one borrow no other
// files.
func (st *States) packOlder(ctx context.Context) error {
	points := st.older.Points()
	if len(points) == 0 {
		return nil
	}
	reader, _, err := st.readOlder(ctx, points[0])
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.PackBorrowed(ctx, reader.AllFiles.NewestFiles(min(upgradeBytes, st.limits().Copy, st.host.Room())))
}

// lendOlder lets a lender offer the blocks of the older points too. It does not while they are being converted, because
// the packs will soon have those blocks.
func (st *States) lendOlder(ctx context.Context, lender *packstore.Lender) error {
	points := st.older.Points()
	if len(points) == 0 || st.upkeep.converting {
		return nil
	}
	content, err := st.older.Read(ctx, points[len(points)-1], st.config.Layout)
	if err != nil {
		return err
	}
	lender.Older = content.Blocks
	return nil
}

// Migrating reports whether some older points are not converted yet. None of them ends for age or room meanwhile.
func (st *States) Migrating() bool { return st.ledger.Anchor != nil }

// MigrationNeeds returns how many bytes are missing for the conversion of the older points, or 0.
func (st *States) MigrationNeeds() int64 {
	if !st.Migrating() || st.upkeep.converting {
		return 0
	}
	// Both forms exist for a while, and the new form must then be within its share of the room.
	lists := int64(len(st.older.Points())) * 4 * tree.BlockSize
	return max(st.older.ChainSize()/2*3+lists+st.PointBytes()-st.host.Room(), 0)
}

func (st *States) migrate(ctx context.Context) error {
	if err := st.older.ListSets(); err != nil {
		return err
	}
	if !st.upkeep.converting && st.MigrationNeeds() == 0 {
		// An earlier SecureOlder may have lacked the room.
		if err := st.SecureOlder(ctx); err != nil {
			return err
		}
		st.upkeep.converting = true
	}
	began := time.Now()
	for _, state := range st.older.Points() {
		if !st.upkeep.converting || time.Since(began) >= upkeepFor {
			break
		}
		err := st.convert(ctx, state)
		if IsFull(err) {
			st.upkeep.converting = false
		} else if err != nil && !errors.Is(err, ErrNoState) {
			return err
		}
	}
	return nil
}

func (st *States) convert(ctx context.Context, state packstore.State) error {
	// A conversion that was interrupted may have saved the state already.
	if !slices.ContainsFunc(st.packs.List(), func(done packstore.State) bool { return done.Number == state.Number }) {
		reader, content, err := st.readOlder(ctx, state)
		if err != nil {
			return err
		}
		defer reader.Close()
		job := packer{packs: st.packs, index: content.Index, paths: content.Index.SortedPaths()}
		job.skip = func(_ string, _ int64, hash uint64) bool {
			return !content.Blocks.Has(hash) || st.packs.HasIntact(hash)
		}
		if err := job.run(ctx, reader.Snapshot.Read, st.host.Room(), toTheEnd); err != nil {
			return err
		}
		// The date of an older point may be wrong, so the point gets a whole new life.
		reader.Runtime = st.Runtime()
		if err := st.packs.Save(reader.State, content.Index, nil); err != nil {
			return err
		}
	}
	return st.older.Drop(state.Number)
}

func (st *States) readOlder(ctx context.Context, state packstore.State) (*SnapshotReader, undochain.Content, error) {
	if state.Kept {
		state.Lineage = st.host.Content().Lineage
	}
	if state.Folders == nil {
		state.Folders = st.config.Layout.Dirs
	}
	content, err := st.older.Read(ctx, state, st.config.Layout)
	if err != nil {
		return nil, content, err
	}
	lender := st.lender()
	if content.Set != nil {
		lender = packstore.Lender{Folders: content.Set, Index: content.Index}
	}
	lender.Older = content.Blocks
	reader := &SnapshotReader{Snapshot: new(packstore.Snapshot), states: st, set: content.Set}
	st.addMissingDirs(content.Index)
	snapshot, err := st.packs.Resolve(ctx, state, content.Index, lender)
	if err != nil {
		reader.Close()
		return nil, content, err
	}
	reader.Snapshot = snapshot
	if !state.Kept {
		st.olderSeen[state.Number] = snapshot.Summary
	}
	return reader, content, nil
}
