package saved

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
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
	if _, err := k.Wanted(ctx); err != nil && !errors.Is(err, ErrNoPoint) {
		return err
	}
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
	lists := int64(len(k.older.Points())) * 2 * tree.BlockSize
	return max(k.older.ChainSize()/2*3+lists+k.PointBytes()-k.host.Room(), 0)
}

func (k *Keeper) migrate(ctx context.Context) error {
	if err := k.older.ListSets(); err != nil {
		return err
	}
	k.upkeep.converting = k.MigrationNeeds() == 0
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
		job.skip = func(_ string, _ int64, hash uint64) bool { return !content.Blocks.Has(hash) || k.history.Has(hash) }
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
