package saved

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

// Find answers a holder of format 2, which asks for the blocks that its program has overwritten.
func (k *Keeper) Find(ctx context.Context, wants undochain.Wants) ([][]byte, error) {
	blocks, err := k.history.Resolve(ctx, history.State{Lineage: wants.Lineage}, new(tree.Index), history.Lender{Folders: k.config.Folders})
	if err != nil {
		return nil, err
	}
	defer blocks.Close()
	return wants.Answer(blocks)
}

// Wanted returns the blocks that the newest point of format 2 lacks. The older ones borrow no others. The result
// has no Lineage if that point stands alone, or if there is none.
func (k *Keeper) Wanted(ctx context.Context) (undochain.Wants, error) {
	points := slices.DeleteFunc(k.Points(), func(p Point) bool { return p.Kept || p.Number > k.ledger.LastOlder })
	if len(points) == 0 {
		return undochain.Wants{}, nil
	}
	past, err := k.Past(ctx, points[len(points)-1].Number)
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
