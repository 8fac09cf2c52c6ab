package boltlog

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
)

// A full disk must be detected before any important write. bbolt would enlarge
// the file with a hole. A page that gets no block in a later write or sync is an
// error that ends the process. So only this file enlarges the database: it
// writes and syncs zeros before the transaction that needs the space, and
// truncates the file again if that fails. bbolt gets the current file size as
// its limit, so it refuses a transaction that does not fit before it writes any
// page.
//
// Free space in the file is a reserve with three parts:
//
//   - for votes: an entry is only written into the ring if a transaction could
//     store the whole content of the ring afterwards, and fixedPages stay free.
//     So the ring can always be emptied, and votes always work.
//   - for a snapshot, which is stored beside the one that it replaces, and then
//     lets the log shrink. Entries never use this part.
//   - for entries that are already proposed, and for Raft's own entries.
//
// If less is free, the log reports that it is short, and the agent should accept
// no new commands. This ends when the file could grow again.

// errNoRoom: a transaction does not fit into the current file. Nothing was
// written or changed.
var errNoRoom = errors.New("the file is too small")

const (
	// fixedPages is the number of pages that a transaction writes beside its values:
	// the root, the bucket "state", and the branches and ends of the tree of "data".
	fixedPages = 8
	// underWay is the size of the reserve for entries that are already proposed when
	// the log becomes short, in rings. With the default ring it is 1 MiB.
	underWay = 4
	// growPause is the pause after an attempt to grow that failed although the file
	// system reported free space, for example because of a quota.
	growPause = time.Minute
)

// pagesOf returns the number of pages that these entries take at most.
func pagesOf(records []record) int {
	n := 0
	for _, r := range records {
		n += len(r.stored) + (len(r.stored)/pieceSize+1)*(elementLen+keyLen)
	}
	return (n + n/3 + pageSize - 1) / pageSize // pages may be partly filled
}

// snapshotPages returns the number of pages of a snapshot, with branches.
func snapshotPages(s *raft.Snapshot) int { return dataPages(len(s.Data)) }

func dataPages(bytes int) int {
	leaves := bytes/pieceSize/4 + 1
	return leaves + leaves/32 + 1
}

// forEntries returns the number of pages that entries must leave free: the next
// snapshot may be larger than the stored one, or the first one. Without room for it,
// the log could never shrink on a full disk.
func (d *disk) forEntries() int { return fixedPages + d.snapshot + d.snapshot/4 + d.slots + d.slots/4 }

// reserve returns the number of pages that should be free.
func (d *disk) reserve() int { return d.forEntries() + underWay*d.slots }

// step is the least number of pages by which the file grows.
func (d *disk) step() int { return 2 * d.slots }

// Short reports whether less than the reserve is free. It first tries to enlarge
// the file, so the caller should repeat the call from time to time while the
// result is true. Short writes only if the file system reports free space.
func (l *Log) Short() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disk
	if l.closed || l.failed != nil || !d.short && !d.full {
		return d.short
	}
	defer d.publish()
	if err := d.provide(d.wanted + d.reserve()); err != nil {
		if !errors.Is(err, raft.ErrDiskFull) {
			l.failed = fmt.Errorf("enlarge %s: %w: %w", l.db.Path(), ErrFailed, readOnly(err))
		}
		return true
	}
	d.wanted, d.full, d.short = 0, false, false
	return false
}

// provide makes sure that this many pages are free in the file, and enlarges the
// file if needed. If the disk is full, the error is raft.ErrDiskFull. Any other
// error is final.
func (d *disk) provide(pages int) error {
	missing := pages - d.free
	if missing <= 0 {
		return nil
	}
	err := d.grow(max(missing, d.step()))
	if errors.Is(err, raft.ErrDiskFull) && missing < d.step() {
		err = d.grow(missing)
	}
	return err
}

// grow enlarges the file by this many pages. A full disk is not a final error
// here: grow wrote only zeros, and truncates the file to its old size.
func (d *disk) grow(pages int) error {
	bytes := int64(pages) * pageSize
	end := d.size + bytes
	if end > MaxFileSize {
		return fmt.Errorf("%w: it would have %d bytes, and the most is %d", raft.ErrDiskFull, end, MaxFileSize)
	}
	if time.Now().Before(d.notBefore) {
		return fmt.Errorf("%w: so it was a moment ago", raft.ErrDiskFull)
	}
	// This avoids writes that would fail and wear out the card.
	if free, err := freeBytes(filepath.Dir(d.db.Path())); err == nil && free < uint64(bytes) {
		return fmt.Errorf("%w: %d bytes are wanted and %d are free", raft.ErrDiskFull, bytes, free)
	}
	err := d.appendZeros(end)
	if noSpace(err) {
		d.notBefore = time.Now().Add(growPause)
		if cut := d.file.Truncate(d.size); cut != nil {
			return errors.Join(err, cut)
		}
		return fmt.Errorf("%w: %w", raft.ErrDiskFull, err)
	}
	if err != nil {
		return err
	}
	d.size = end
	d.free += pages
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stats.Growths++
	return nil
}

// freeBytes returns the free space that the file system of dir reports.
func freeBytes(dir string) (uint64, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0, err
	}
	if st.Blocks == 0 {
		return 0, errors.New("the file system does not tell")
	}
	return uint64(st.Bavail) * uint64(st.Bsize), nil
}

// appendZeros writes zeros from the end of the file up to this offset, and makes
// them durable.
func (d *disk) appendZeros(to int64) error {
	if err := d.tap.asked(opGrow, d.size, int(to-d.size)); err != nil {
		return err
	}
	if end, err := d.file.Seek(0, io.SeekEnd); err != nil || end != d.size {
		return errors.Join(err, fmt.Errorf("the file ends at byte %d instead of %d", end, d.size))
	}
	if err := d.tap.asked(opSync, 0, 0); err != nil {
		return err
	}
	d.wrote(int(to-d.size), 1)
	return zeros(d.file, d.size, to)
}

// noSpace reports whether a write or a sync failed because the disk or a quota
// is full.
func noSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG)
}

// readOnly wraps the error of a read-only file system in ErrReadOnly, which
// names the next step. It returns other errors unchanged.
func readOnly(err error) error {
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w: %w", ErrReadOnly, err)
	}
	return err
}

// explained is like readOnly, and also wraps the error of a full disk in
// raft.ErrDiskFull. Use it only before anything was promised: a full disk is no
// failure then.
func explained(err error) error {
	if noSpace(err) && !errors.Is(err, raft.ErrDiskFull) {
		return fmt.Errorf("%w: %w", raft.ErrDiskFull, err)
	}
	return readOnly(err)
}

// fitting runs a transaction that needs at most this many pages, and enlarges the
// file if needed. At least leave pages stay free. With leave 0, as for a vote, the
// estimate decides nothing: bbolt tries whether the transaction fits. If the disk is
// full, the error is raft.ErrDiskFull, and nothing has changed. Any other error is
// final.
func (d *disk) fitting(pages, leave int, f func(*bolt.Tx) error) error {
	err := d.provide(pages + d.reserve())
	if err != nil && (!errors.Is(err, raft.ErrDiskFull) || leave != 0 && d.free < pages+leave) {
		return err
	}
	for {
		err := d.update(f)
		if !errors.Is(err, errNoRoom) {
			return err
		}
		if err := d.grow(pages + d.step()); err != nil {
			return err
		}
	}
}

// countFree counts the free pages in the file after a transaction.
func (d *disk) countFree() error {
	m, err := newestMeta(d.file)
	if err != nil {
		return err
	}
	if m.pages*pageSize > uint64(d.size) {
		return fmt.Errorf("%w: a transaction took %d pages of a file of %d bytes", ErrDamaged, m.pages, d.size)
	}
	s := d.db.Stats()
	// The last page is unusable: bbolt asks for one page more than it needs.
	end := max(int(d.size/pageSize)-1, int(m.pages))
	d.free = s.FreePageN + s.PendingPageN + end - int(m.pages)
	d.short = d.free < d.reserve()
	return nil
}

// begin counts the space after a database was read. The part of the file after the
// last page that is known to have blocks comes from an attempt to grow. begin writes
// zeros there: entries in the ring may need this part, and an interrupted attempt may
// have left a hole. If the disk has no room for a hole, begin truncates the part.
func (d *disk) begin(c *content, slots int) error {
	d.slots = slots
	if s := c.stored.Snapshot; s != nil {
		d.snapshot = snapshotPages(s)
	}
	m, err := newestMeta(d.file)
	if err != nil {
		return err
	}
	if known := int64(max(c.ring.FileBytes, m.pages*pageSize)); d.size > known {
		if d.size -= d.size % pageSize; d.size > MaxFileSize {
			d.size = known // no attempt to grow made that
		}
		d.wrote(int(d.size-known), 1)
		err := zeros(d.file, known, d.size)
		if noSpace(err) {
			d.size, err = known, nil
		}
		if err = errors.Join(err, d.file.Truncate(d.size)); err != nil {
			return err
		}
	}
	return d.countFree()
}
