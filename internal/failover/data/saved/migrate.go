package saved

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The restore points of formats 1 and 2 are converted one by one, when there is room for all.
// Each leaves its old list only after it is durable in the new one.

// HasOlder reports whether there are files of such points.
func (k *Keeper) HasOlder() bool { return k.older.HasChain() }

// SecureOlder follows Open, once those points have their anchor. It packs what they borrow.
func (k *Keeper) SecureOlder(ctx context.Context) error {
	if err := k.older.Tidy(); err != nil {
		return err
	}
	if !k.Migrating() {
		return nil
	}
	if err := k.packOlder(ctx); !errors.Is(err, ErrNoPoint) && !IsFull(err) {
		return err
	}
	return nil
}

// upgradeBytes limits the files that are packed for those points before the program may overwrite them.
const upgradeBytes = 1 << 30

// packOlder packs the newest files of the newest such point. The older ones borrow no others.
func (k *Keeper) packOlder(ctx context.Context) error {
	points := k.older.Points()
	if len(points) == 0 {
		return nil
	}
	reader, _, err := k.readOlder(ctx, points[0])
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.PackBorrowed(ctx, reader.List.NewestFiles(min(upgradeBytes, k.limits().Copy, k.host.Room())))
}

// lendOlder adds the blocks that lead back to the oldest such point, unless the packs soon have them.
func (k *Keeper) lendOlder(ctx context.Context, lender *history.Lender) error {
	points := k.older.Points()
	if len(points) == 0 || k.upkeep.converting {
		return nil
	}
	content, err := k.older.Read(ctx, points[len(points)-1], k.config.Layout)
	if err != nil {
		return err
	}
	lender.Older = content.Blocks
	return nil
}

// Migrating reports whether some are not converted yet. None of them ends for age or room meanwhile.
func (k *Keeper) Migrating() bool { return k.ledger.Anchor != nil }

// MigrationNeeds returns the room for lack of which the restore points are not converted, or 0.
func (k *Keeper) MigrationNeeds() int64 {
	if !k.Migrating() || k.upkeep.converting {
		return 0
	}
	// Both forms exist for a while, and the new one must then be within its share of the room.
	lists := int64(len(k.older.Points())) * 4 * tree.BlockSize
	return max(k.older.ChainSize()/2*3+lists+k.PointBytes()-k.host.Room(), 0)
}

func (k *Keeper) migrate(ctx context.Context) error {
	if err := k.older.ListSets(); err != nil {
		return err
	}
	if !k.upkeep.converting && k.MigrationNeeds() == 0 {
		if err := k.SecureOlder(ctx); err != nil { // which may have lacked the room so far
			return err
		}
		k.upkeep.converting = true
	}
	began := time.Now()
	for _, state := range k.older.Points() {
		if !k.upkeep.converting || time.Since(began) >= upkeepFor {
			break
		}
		err := k.convert(ctx, state)
		if IsFull(err) {
			k.upkeep.converting = false
		} else if err != nil && !errors.Is(err, ErrNoPoint) {
			return err
		}
	}
	return nil
}

func (k *Keeper) convert(ctx context.Context, state history.State) error {
	if !slices.ContainsFunc(k.history.List(), func(done history.State) bool { return done.Number == state.Number }) {
		reader, content, err := k.readOlder(ctx, state)
		if err != nil {
			return err
		}
		defer reader.Close()
		job := packer{history: k.history, index: content.Index, paths: content.Index.SortedPaths()}
		job.skip = func(_ string, _ int64, hash uint64) bool { return !content.Blocks.Has(hash) || k.history.Sound(hash) }
		if err := job.run(ctx, reader.Snapshot.Read, k.host.Room(), toTheEnd); err != nil {
			return err
		}
		reader.Runtime = k.Runtime() // its date may be wrong, so it gets a whole life
		if err := k.history.Save(reader.State, content.Index, nil); err != nil {
			return err
		}
	}
	return k.older.Drop(state.Number)
}

func (k *Keeper) readOlder(ctx context.Context, state history.State) (*SnapshotReader, undochain.Content, error) {
	if state.Kept {
		state.Lineage = k.host.Content().Lineage
	}
	if state.Folders == nil {
		state.Folders = k.config.Layout.Dirs
	}
	content, err := k.older.Read(ctx, state, k.config.Layout)
	if err != nil {
		return nil, content, err
	}
	lender := k.lender()
	if content.Set != nil {
		lender = history.Lender{Folders: content.Set, Index: content.Index}
	}
	lender.Older = content.Blocks
	reader := &SnapshotReader{Snapshot: new(history.Snapshot), keeper: k, set: content.Set}
	k.addMissingDirs(content.Index)
	snapshot, err := k.history.Resolve(ctx, state, content.Index, lender)
	if err != nil {
		reader.Close()
		return nil, content, err
	}
	reader.Snapshot = snapshot
	if !state.Kept {
		k.olderSeen[state.Number] = snapshot.Summary
	}
	return reader, content, nil
}
