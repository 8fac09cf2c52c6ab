package capture

import (
	"context"
	"io"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A Follower sees each page that the program changes. So a block of a followed database that differs after
// all changes were read is damage, unless something has written to the file without SQLite.

// checkDatabase reads a whole database without holding up its checkpoints. The blocks that differ
// may only have changed meanwhile, so they get a second look in a snapshot.
func (s *scanner) checkDatabase(ctx context.Context, p string) error {
	db := s.databases[p]
	if !db.unchecked {
		return nil
	}
	good := s.get(p)
	e := good.Clone()
	began := time.Now()
	if err := s.key.Rehash(ctx, e, db, 0, tree.Blocks(e.Size), nil); err != nil {
		return err
	}
	for n := range e.Hashes.Differing(&good.Hashes, tree.Blocks(e.Size)) {
		db.doubted = extend(db.doubted, span{n, n + 1})
	}
	if db.reopened {
		s.rereading += time.Since(began)
	}
	db.reopened = false
	db.unchecked = false
	return nil
}

// readDoubted returns the entry of a database with the doubted blocks as a snapshot has them, or nil.
func (s *scanner) readDoubted(ctx context.Context, p string, snapshot io.ReaderAt) (*tree.Entry, error) {
	db := s.databases[p]
	if len(db.doubted) == 0 {
		return nil, nil
	}
	e := s.get(p).Clone()
	s.damage.useDiskHashes(p, e)
	for _, doubted := range db.doubted {
		if err := s.key.Rehash(ctx, e, snapshot, doubted.first, doubted.end, nil); err != nil {
			return nil, err
		}
	}
	return e, nil
}

// examineDatabase takes the result of readDoubted, after the snapshot has proven valid.
func (s *scanner) examineDatabase(p string, e *tree.Entry) {
	db := s.databases[p]
	uncertain := db.uncertain
	db.doubted = nil
	db.uncertain = false
	if e == nil {
		return
	}
	good := s.get(p)
	for n := range e.Hashes.Differing(&good.Hashes, tree.Blocks(e.Size)) {
		if uncertain {
			s.damage.suspect(p)
		} else {
			s.damage.add(p, db.id, good, n, e.Hashes.At(n))
		}
	}
	s.damage.useGoodHashes(p, e)
	if !e.Equal(good) {
		s.stage(p, e)
	}
}
