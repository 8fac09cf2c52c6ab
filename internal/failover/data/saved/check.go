package saved

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A step of a Check reads for upkeepFor, and for checkShare times as long as it took to open its state.
const checkShare = 4

// Check is the progress of a read of saved states, which takes several steps so that the stream can go on between them.
// It reads what the states share only once. The zero value is ready.
type Check struct {
	Bytes    int64 // read so far
	nextPack uint32
	read     map[segment]bool
}

// segment is a range of the blocks of a file, with some content.
type segment struct{ path, number, sum uint64 }

// CheckPacks is the next step of the read of all that the history stores.
func (k *Keeper) CheckPacks(c *Check) (done bool, err error) {
	next, read, err := k.history.Audit(c.nextPack)
	if err != nil {
		return false, fmt.Errorf("check the packs: %w", err)
	}
	c.Bytes += read
	if next != c.nextPack {
		c.nextPack = next
		return false, nil
	}
	if err := k.trash.List(); err != nil {
		return false, err
	}
	return true, k.history.AuditStates()
}

// CheckLoans is the next step of the read of the blocks that a state does not have in the packs. Afterwards,
// OpenSnapshot knows which files it lacks.
func (k *Keeper) CheckLoans(ctx context.Context, c *Check, number uint64) (done bool, err error) {
	began := time.Now()
	reader, err := k.OpenSnapshot(ctx, number)
	if err != nil {
		return false, err
	}
	defer reader.Close()
	end := time.Now().Add(upkeepFor + checkShare*time.Since(began))
	if c.read == nil {
		c.read = map[segment]bool{}
	}
	for p, e := range reader.Index.All() {
		for i := int64(0); i*tree.SegmentBlocks < tree.Blocks(e.Size); i++ {
			if ctx.Err() != nil || time.Now().After(end) {
				return false, ctx.Err()
			}
			if err := c.readSegment(reader, p, e, i); err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

func (c *Check) readSegment(reader *SnapshotReader, p string, e *tree.Entry, i int64) error {
	at := segment{tree.HashText(p), uint64(i), e.Hashes.SegmentSum(i)}
	if c.read[at] {
		return nil
	}
	var block tree.Block
	for n := range e.Hashes.Filled(i*tree.SegmentBlocks, min((i+1)*tree.SegmentBlocks, tree.Blocks(e.Size))) {
		if reader.keeper.history.Has(e.Hashes.At(n)) {
			continue
		}
		c.read[at] = true
		c.Bytes += tree.BlockSize
		if err := reader.Read(p, n, &block); err != nil && !errors.Is(err, history.ErrMissingBlock) {
			return err
		}
	}
	return nil
}
