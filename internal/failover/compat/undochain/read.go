package undochain

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Content is a state that has been read. Its other blocks are in the folders of the service, or lost.
type Content struct {
	Index  *tree.Index // it may lack directories
	Blocks *Blocks
	// Set has the plain files of format 1, or is nil. The caller must close it.
	Set *tree.Folders
}

// walk is the chain as far as it has been read. Reading all points from the newest one on so reads each file once.
type walk struct {
	Content
	number uint64
}

// Read hashes a state with the key of its Lineage. It drops one that the card has damaged.
func (d *Dir) Read(ctx context.Context, s packstore.State, layout tree.Layout) (c Content, err error) {
	c = Content{Index: new(tree.Index), Blocks: newBlocks(tree.KeyOf(s.Lineage))}
	if set := d.setDir(s.Number); set != "" {
		err := c.readSet(ctx, set, layout)
		return c, err
	}
	kept := indexOf(d.kept, s.Number)
	if kept >= 0 {
		err = d.apply(ctx, c, d.kept[kept])
	} else {
		c, err = d.walkTo(ctx, s.Number)
	}
	if !errors.Is(err, journal.ErrDamaged) {
		return c, err
	}
	if kept >= 0 { // it stays on the card, for a person who wants to rescue what is left
		name := d.path(d.kept[kept].name())
		d.kept = slices.Delete(d.kept, kept, kept+1)
		err = os.Rename(name, name+".damaged")
	} else {
		err = d.Drop(s.Number)
	}
	if err != nil {
		return c, fmt.Errorf("drop a damaged state: %w", err)
	}
	return c, fmt.Errorf("%w: the card has damaged it", packstore.ErrNoState)
}

func (d *Dir) walkTo(ctx context.Context, number uint64) (_ Content, err error) {
	w := d.walk
	d.walk = nil // after an error it is between two points
	if w == nil || w.number < number {
		if w, err = d.readAnchor(ctx); err != nil {
			return Content{}, err
		}
	}
	for _, p := range slices.Backward(d.chain) {
		if p.number >= w.number || p.number < number {
			continue
		}
		if err := d.apply(ctx, w.Content, p); err != nil {
			return Content{}, err
		}
		if p.number == number && p.Whole && w.Index.Sums().Outline != p.Sums.Outline { // a point on the way is missing
			d.OnDamage(pointsName)
			return Content{}, journal.ErrDamaged
		}
	}
	w.number = number
	d.walk = w
	return Content{Index: w.Index.Clone(), Blocks: w.Blocks}, nil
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
	w := &walk{Content: Content{Index: index, Blocks: newBlocks(tree.KeyOf(a.HashesID))}, number: a.Number}
	pools := []opFile{{d.path(poolName), a.Number}}
	for _, p := range d.chain[len(d.finished()):] { // they have what the interrupted replay has overwritten
		pools = append(pools, opFile{d.path(p.name()), p.number})
	}
	for _, pool := range pools {
		if _, err := w.Blocks.add(ctx, pool, func(tree.Op, uint64) {}); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return w, nil
}

func (d *Dir) apply(ctx context.Context, c Content, p point) error {
	edit := tree.Editor{Index: c.Index}
	defer edit.End()
	end, err := c.Blocks.add(ctx, opFile{d.path(p.name()), p.number}, func(op tree.Op, hash uint64) {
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
