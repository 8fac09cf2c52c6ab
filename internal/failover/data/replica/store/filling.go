package store

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A first copy writes straight to the folders, and has no hashes to tell its changes from a person's. So it keeps the
// date of the unused journal at or after its last write. The files that it has found are older than its beginning.
const (
	// fillingSlack is the time after that date within which a change still counts as one of the first copy.
	fillingSlack = 2 * time.Second
	// batchLimit is the time that a slow card may need for one batch. The date is so far ahead meanwhile, in case of a kill.
	batchLimit = time.Minute
)

// outgrowsJournal reports whether the data that a person has chosen adds more to this copy than fits twice, as after the
// restore of a large removal. No program can start on the copy any more, so it need not stay whole.
func (s *Store) outgrowsJournal(growth int64) bool {
	if s.state.Reason != packstore.Replaced || growth <= tree.MaxBatch {
		return false
	}
	return 2*growth+tree.MaxBatch > s.room()
}

func (s *Store) beginFilling(ctx context.Context, growth int64) error {
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	if s.index == nil {
		return nil // the checkpoint has dropped the Scan
	}
	if err := s.saveBeforeFilling(ctx, growth); err != nil {
		return err
	}
	if err := s.refuseViewed(s.index.Paths()); err != nil {
		return err
	}
	if err := s.markFilling(0); err != nil {
		return err
	}
	if err := s.journalFile.Sync(); err != nil {
		return fmt.Errorf("flush the time of the first copy: %w", err)
	}
	s.state.BeginFilling(s.scanned)
	return s.emptyJournal()
}

// saveBeforeFilling keeps all files. Data that a person has replaced can fall back on a restore point.
func (s *Store) saveBeforeFilling(ctx context.Context, growth int64) error {
	present := map[string]*tree.Entry{}
	for p, e := range s.index.All() {
		if e.Kind != tree.Dir {
			present[p] = e
		}
	}
	if !s.state.Whole || s.state.Reason != packstore.Replaced {
		return s.keep(ctx, present)
	}
	if s.state.MustKeep() && s.index.Used() <= (s.room()-growth)/2 {
		return s.keep(ctx, present)
	}
	return s.savePoint(ctx, s.newState(packstore.Replaced), saved.Effort{}) // the new data needs the room of a second copy
}

func (s *Store) markFilling(ahead time.Duration) error {
	if err := os.Chtimes(s.path(journalName), time.Time{}, time.Now().Add(ahead)); err != nil {
		return fmt.Errorf("note the time of the first copy: %w", err)
	}
	return nil
}

// filledUntil returns the time after which a change is not one of the first copy.
func (s *Store) filledUntil() (time.Time, error) {
	info, err := s.journalFile.Stat()
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime().Add(fillingSlack), nil
}

func (s *Store) beginBatch() error { return s.markFilling(batchLimit) }

// fill writes one batch of a first copy. One that fails has changed files too.
func (s *Store) fill(ops []tree.Op) error {
	if err := s.rescueBorrowed(ops); err != nil {
		return fmt.Errorf("save what the restore points borrow: %w", err)
	}
	if err := s.beginBatch(); err != nil {
		return err
	}
	return cmp.Or(tree.EachEntry(ops, s.receiveEntry), s.applier.closeFile(), s.markFilling(0))
}

// rescueBorrowed packs the blocks that a batch destroys.
func (s *Store) rescueBorrowed(ops []tree.Op) error {
	if len(s.states.BorrowingLineages()) == 0 {
		return nil
	}
	files := tree.BlockReader{Folders: s.folders}
	defer files.Close()
	rescue := s.states.BeginRescue(s.roomForPoint())
	var block tree.Block
	for _, op := range ops {
		old := s.index.Get(op.Path).OrEmpty()
		for n := range old.Hashes.Filled(destroyedBy(op, old.Size)) {
			if err := files.Read(op.Path, n, old.Size, &block); err != nil {
				return err
			}
			if err := rescue.Add(&block); err != nil {
				return err
			}
		}
	}
	return rescue.Finish()
}

// destroyedBy returns the range of blocks that an operation changes in a file of this size.
func destroyedBy(op tree.Op, size int64) (first, end int64) {
	switch {
	case op.Verb == tree.Write:
		return op.Offset / tree.BlockSize, op.Offset/tree.BlockSize + 1
	case op.Meta.Size < size: // also a Remove
		return op.Meta.Size / tree.BlockSize, tree.Blocks(size)
	}
	return 0, 0
}
