package capture

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// readsAnyway reports whether the allowance has room for a file, and takes it.
func (s *scanner) readsAnyway(e *tree.Entry) bool {
	cost := max(e.Size, tree.BlockSize)
	if cost > s.allowance {
		return false
	}
	s.allowance -= cost
	return true
}

// skips reports whether a file with stored hashes is left to Verify.
func (s *scanner) skips(e *tree.Entry) bool {
	if s.readsAnyway(e) {
		return false
	}
	s.skipped.Store(true)
	return true
}

// reuseHashes stages a file without reading it, if nothing can have written to it since its hashes were made.
// That is so at the start of the program, and after the rename of a directory. Damage in such a file stays out of
// the versions, because each block is checked before it is sent.
func (s *scanner) reuseHashes(p string, found *tree.Entry) bool {
	good, first := s.expected(p, found)
	if good == nil || s.doubted[p] || len(s.damage.holds) > 0 || !s.isUnwritten(p, good, found, first) {
		return false
	}
	if (first && !s.skips(found)) || (!first && s.readsAnyway(found)) {
		return false
	}
	e := good.Clone()
	e.Meta = found.Meta
	e.Stamp = found.Stamp
	e.Unread = first
	if !first {
		s.noteRead(p, nil, e)
	}
	s.stage(p, e)
	s.appends.begin(p, e)
	return true
}

// isUnwritten takes only an unchanged stamp for proof. After a rename or a chmod of the file itself, the new stamp
// could hide a write whose date was put back.
func (s *scanner) isUnwritten(p string, good, found *tree.Entry, first bool) bool {
	switch {
	case good.Stamp != found.Stamp || good.ModTime != found.ModTime || s.traces.events[p]&unix.IN_CLOSE_WRITE != 0:
		return false
	case !s.folders.StampsMappedWrites(p) && (s.mapped.ran || len(s.program.Processes()) > 0):
		return false
	}
	return !first || s.damage.certain
}

// read hashes a file. Each write that it may have missed leaves another stamp than that of found.
func (s *scanner) read(ctx context.Context, p string, found *tree.Entry) error {
	file, err := s.folders.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := s.awaitWrites(p, file, found); err != nil {
		return s.folders.Explain(p, err)
	}
	good, first := s.expected(p, found)
	old := s.get(p)
	e := old.Clone()
	e.Put(found.Meta)
	e.Stamp = found.Stamp
	id := identify(file)
	s.damage.attach(p, id)

	began := time.Now()
	part := span{0, tree.Blocks(e.Size)}
	appended := s.seemsAppendedTo(p, found)
	if appended {
		part = resized(old.Size, found.Size)
	}
	s.damage.useDiskHashes(p, e)
	if err := s.key.Rehash(ctx, e, file, part.first, part.end, s.cacheForSenders()); err != nil {
		return s.folders.Explain(p, err)
	}
	if appended {
		s.appends.unconfirmed[p] = true
	} else {
		s.appends.begin(p, e)
	}
	if old != nil {
		s.rereading += time.Since(began)
	}

	delete(s.written, p)
	delete(s.doubted, p)
	if good != nil {
		s.examine(p, id, good, e, first)
	}
	s.damage.useGoodHashes(p, e)
	s.noteRead(p, old, e)
	if !unchanged(old, e) || !old.Equal(e) { // a needless version would cost an fsync
		s.stage(p, e)
	}
	s.checkStamps([]string{p})
	return nil
}

// cacheForSenders returns nil while no standby would get the blocks.
func (s *scanner) cacheForSenders() *tree.Cache {
	if s.alone {
		return nil
	}
	return &s.cache
}

// awaitWrites makes sure that each write from now on changes the stamp, and that the earlier ones have ended.
func (s *scanner) awaitWrites(p string, file *os.File, found *tree.Entry) error {
	if age := time.Since(time.Unix(0, found.Stamp.Changed)); age.Abs() < tree.ClockTick {
		time.Sleep(tree.ClockTick - age)
	}
	// A writeback protects mapped pages. Without a standby, the card is spared it for a file that is not mapped.
	u := s.mapped.uses[found.Stamp.Inode]
	unmapped := s.written[p] && u&useMappable == 0 && (u != 0 || s.traces.events[p]&unix.IN_CLOSE_WRITE != 0)
	if !s.alone || !unmapped {
		if err := unix.SyncFileRange(int(file.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT); errors.Is(err, unix.EIO) {
			return err
		}
	}
	_, _ = file.Seek(0, unix.SEEK_DATA) // waits for the lock of a write that is under way
	return nil
}
