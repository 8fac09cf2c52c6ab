package store

import (
	"cmp"
	"fmt"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// A first copy writes straight to the folders, and has no hashes to tell its changes from a person's. So it keeps the
// date of the unused journal at or after its last write. The files that it has found are older than its beginning.
const (
	// fillingSlack is the time after that date within which a change still counts as one of the first copy.
	fillingSlack = 2 * time.Second
	// batchLimit is the time that a slow card may need for one batch. The date is so far ahead meanwhile, in case of a kill.
	batchLimit = time.Minute
)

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
	if err := s.beginBatch(); err != nil {
		return err
	}
	return cmp.Or(tree.EachEntry(ops, s.receiveEntry), s.applier.closeFile(), s.markFilling(0))
}
