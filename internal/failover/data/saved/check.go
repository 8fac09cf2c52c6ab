package saved

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// One step of a Check reads for upkeepFor, plus checkShare times as long as it took to open its state. Opening a large
// state would otherwise use up each step.
const checkShare = 4

// Check is the progress of reading all saved states for `data verify`. The reading takes several steps, so that
// replication can go on between them. Blocks that states share are read only once. The zero value is ready for use.
type Check struct {
	// Bytes is the amount that has been read so far.
	Bytes    int64
	nextPack uint32
	read     map[segment]bool
}

// segment identifies a range of the blocks of a file, together with its content.
type segment struct{ path, number, sum uint64 }

// CheckPacks takes the next step of reading all packs and the files of all states.
func (st *States) CheckPacks(c *Check) (done bool, err error) {
	next, read, err := st.packs.Audit(c.nextPack)
	if err != nil {
		return false, fmt.Errorf("check the packs: %w", err)
	}
	c.Bytes += read
	if next != c.nextPack {
		c.nextPack = next
		return false, nil
	}
	if err := st.trash.List(); err != nil {
		return false, err
	}
	return true, st.packs.AuditStates()
}

// CheckLoans takes the next step of reading the blocks that a state borrows. Afterwards, OpenSnapshot knows which files
// the state lacks.
func (st *States) CheckLoans(ctx context.Context, c *Check, number uint64) (done bool, err error) {
	began := time.Now()
	reader, err := st.OpenSnapshot(ctx, number)
	if err != nil {
		return false, err
	}
	defer reader.Close()
	end := time.Now().Add(upkeepFor + checkShare*time.Since(began))
	if c.read == nil {
		c.read = map[segment]bool{}
	}
	for p, e := range reader.CompleteFiles.All() {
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
		if reader.states.packs.Has(e.Hashes.At(n)) {
			continue
		}
		c.read[at] = true
		c.Bytes += tree.BlockSize
		if err := reader.Read(p, n, &block); err != nil && !errors.Is(err, packstore.ErrMissingBlock) {
			return err
		}
	}
	return nil
}
