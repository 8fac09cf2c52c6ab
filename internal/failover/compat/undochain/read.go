package undochain

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// content is a state that has been read. Its other blocks are in the folders of the service, or lost.
type content struct {
	index  *tree.Index // it may lack directories
	blocks *blocks
}

// walk is the chain as far as it has been read. Reading all points from the newest one on so reads each file once.
type walk struct {
	content
	number uint64
}

// walkTo reads a point. It fails with journal.ErrDamaged if the card has damaged that point or a newer one.
func (d *Dir) walkTo(ctx context.Context, number uint64) (_ content, err error) {
	w := d.walk
	d.walk = nil // after an error it is between two points
	if w == nil || w.number < number {
		if w, err = d.readAnchor(ctx); err != nil {
			return content{}, err
		}
	}
	for _, p := range slices.Backward(d.chain) {
		if p.number >= w.number || p.number < number {
			continue
		}
		if err := d.apply(ctx, w.content, p); err != nil {
			return content{}, err
		}
		if p.number == number && p.Whole && w.index.Sums().Outline != p.Sums.Outline { // a point on the way is missing
			d.OnDamage(pointsName)
			return content{}, journal.ErrDamaged
		}
	}
	w.number = number
	d.walk = w
	return content{index: w.index.Clone(), blocks: w.blocks}, nil
}

func (d *Dir) readAnchor(ctx context.Context) (*walk, error) {
	a := d.Marks.Anchor
	index, err := d.LoadHashes(a.HashesEnd)
	if err != nil {
		return nil, fmt.Errorf("read the hashes of the restore points: %w", err)
	}
	if index == nil || !index.Sums().SameFiles(a.Sums) {
		d.OnDamage(HashesName)
		return nil, journal.ErrDamaged
	}
	w := &walk{content: content{index: index, blocks: newBlocks(tree.KeyOf(a.HashesID))}, number: a.Number}
	pools := []opFile{{d.path(poolName), a.Number}}
	for _, p := range d.chain[len(d.finished()):] { // they have what the interrupted replay has overwritten
		pools = append(pools, opFile{d.path(p.name()), p.number})
	}
	for _, pool := range pools {
		if _, err := w.blocks.add(ctx, pool, func(tree.Op, uint64) {}); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return w, nil
}

func (d *Dir) apply(ctx context.Context, c content, p point) error {
	edit := tree.Editor{Index: c.index}
	defer edit.End()
	end, err := c.blocks.add(ctx, opFile{d.path(p.name()), p.number}, func(op tree.Op, hash uint64) {
		// Unless a Write follows a Put, the file has only grown by zeros, which leave the hash of a block as it is.
		last := op.Meta.Size / tree.BlockSize
		tail := edit.Open(op.Path).Hashes.At(last)
		switch e := edit.Apply(op); {
		case op.Verb == tree.Write:
			e.Hashes.Set(op.Offset/tree.BlockSize, hash)
		case op.Verb == tree.Put && op.Meta.Size%tree.BlockSize != 0:
			e.Hashes.Set(last, tail)
		}
	})
	if err == nil && end != p.size {
		d.OnDamage(p.name())
		return journal.ErrDamaged
	}
	return err
}
