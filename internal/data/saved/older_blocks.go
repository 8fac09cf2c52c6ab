package saved

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

// upgradeBytes limits the files that are packed for the points of format 2 before the program may overwrite them.
const upgradeBytes = 1 << 30

// Find answers a holder of format 2, which asks for the blocks that its program has overwritten.
func (k *Keeper) Find(ctx context.Context, wants undochain.Wants) ([][]byte, error) {
	lender := history.Lender{Folders: k.config.Folders}
	if points := k.older.Points(); len(points) > 0 && !k.upkeep.converting { // otherwise the packs soon have those blocks
		content, err := k.older.Read(ctx, points[len(points)-1], k.config.Layout)
		if err != nil {
			return nil, err
		}
		lender.Older = content.Blocks
	}
	blocks, err := k.history.Resolve(ctx, history.State{Lineage: wants.Lineage}, new(tree.Index), lender)
	if err != nil {
		return nil, err
	}
	defer blocks.Close()
	return wants.Answer(blocks)
}

// Wanted packs what the newest point of format 2 borrows, and returns the blocks that it lacks. The older ones borrow
// no others. The result has no Lineage if that point stands alone, or if there is none.
func (k *Keeper) Wanted(ctx context.Context) (undochain.Wants, error) {
	points := slices.DeleteFunc(k.Points(), func(p Point) bool { return p.Kept || p.Number > k.ledger.LastOlder })
	if len(points) == 0 {
		return undochain.Wants{}, nil
	}
	reader, err := k.OpenSnapshot(ctx, points[len(points)-1].Number)
	if err != nil {
		return undochain.Wants{}, err
	}
	defer reader.Close()
	if reader.StandsAlone() {
		clear(k.olderSeen)
		k.reviewSoon()
		return undochain.Wants{}, nil
	}
	if err := k.packBorrowed(ctx, reader.Snapshot); err != nil && !IsFull(err) {
		return undochain.Wants{}, err
	}
	return undochain.WantsOf(ctx, reader.Snapshot)
}

// packBorrowed packs what is left of the files that the program is changing, and then the newest others.
func (k *Keeper) packBorrowed(ctx context.Context, s *history.Snapshot) error {
	paths := slices.Concat(s.Incomplete, s.Index.NewestFiles(min(upgradeBytes, k.limits().Copy)))
	var block tree.Block
	job := packer{history: k.history, index: s.List, paths: paths, skip: func(p string, n int64, hash uint64) bool {
		return s.Stored(hash) || s.Read(p, n, &block) != nil
	}}
	return job.run(ctx, func(_ string, _ int64, b *tree.Block) error {
		*b = block
		return nil
	}, k.host.Room(), toTheEnd)
}

// Supply stores the blocks that another device has found.
func (k *Keeper) Supply(lineage string, blocks [][]byte) error {
	if k.host.Room() <= 0 {
		return ErrFull
	}
	for _, data := range blocks {
		var block tree.Block
		copy(block[:], data)
		if err := k.history.Add(tree.KeyOf(lineage).Hash(&block), &block); err != nil {
			return err
		}
	}
	k.reviewSoon()
	return k.history.Flush()
}
