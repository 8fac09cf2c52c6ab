package boltlog

import (
	"errors"
	"os"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"
)

// operation is an operation on the database file.
type operation string

const (
	opWrite  operation = "write"  // by the ring
	opSync   operation = "sync"   // by this package, not by bbolt
	opGrow   operation = "grow"   // zeros at the end of the file
	opCommit operation = "commit" // of a bbolt transaction, with writes and syncs of its own
)

// disk writes to the database file beside bbolt, through the same file
// descriptor. It also counts the free pages in the file (space.go).
type disk struct {
	file *os.File
	db   *bolt.DB
	tap  tap

	size     int64 // of the file in bytes
	free     int   // free pages in the file
	slots    int   // of the ring, which a transaction may have to store
	snapshot int   // pages of the stored snapshot
	wanted   int   // pages for the save that did not fit; 0 if there is none
	short    bool  // as in Stats
	full     bool  // as in Stats
	// notBefore is the earliest time of the next attempt to enlarge the file.
	notBefore time.Time

	now     func() time.Time
	began   time.Time
	mu      sync.Mutex // guards the fields below
	stats   Stats
	history history
}

func newDisk(f *os.File, opt Options) *disk {
	d := &disk{file: f, tap: opt.tap, now: opt.now}
	if d.now == nil {
		d.now = time.Now
	}
	d.began = d.now()
	return d
}

// tap, if set, is called before each operation, with offset and length for a
// write. Tests use it to record operations and to make them fail.
type tap func(op operation, off int64, n int) error

// Tapped returns the options for a simulated disk. before is called before each "write", "sync", "grow" and "commit"
// of a transaction, the first and the third with offset and length. Its error is that of the operation.
func (o Options) Tapped(before func(op string, off int64, n int) error) Options {
	o.tap = func(op operation, off int64, n int) error { return before(string(op), off, n) }
	return o
}

func (t tap) asked(op operation, off int64, n int) error {
	if t == nil {
		return nil
	}
	return t(op, off, n)
}

// write writes b at off with one pwrite.
func (d *disk) write(b []byte, off int64) error {
	if err := d.tap.asked(opWrite, off, len(b)); err != nil {
		return err
	}
	n, err := d.file.WriteAt(b, off)
	d.wrote(n, 0)
	return err
}

// sync makes earlier writes durable, with one fdatasync.
func (d *disk) sync() error {
	if err := d.tap.asked(opSync, 0, 0); err != nil {
		return err
	}
	d.wrote(0, 1)
	return unix.Fdatasync(int(d.file.Fd()))
}

// update runs one transaction. If the transaction does not fit into the current
// file, the error is errNoRoom, and nothing has changed.
func (d *disk) update(f func(*bolt.Tx) error) error {
	if err := d.tap.asked(opCommit, 0, 0); err != nil {
		return err
	}
	var tx *bolt.Tx
	d.db.AllocSize, d.db.MaxSize = 0, int(d.size)
	err := d.db.Update(func(t *bolt.Tx) error {
		tx = t
		return f(t)
	})
	if errors.Is(err, bolterrors.ErrMaxSizeReached) {
		return errNoRoom
	}
	if err != nil {
		return err
	}
	// Every page that was allocated was written, and then the meta page.
	stats := tx.Stats()
	d.wrote(int(stats.GetPageAlloc())+pageSize, 2)
	d.dropMappedPages()
	return d.countFree()
}

// dropMappedPages takes the pages that bbolt has read out of the resident memory of
// the process. They stay in the page cache. An error only costs memory.
func (d *disk) dropMappedPages() {
	_ = d.db.View(func(tx *bolt.Tx) error {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, d.db.Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED)
		return nil
	})
}

// zeros writes zeros between two offsets, and makes them durable. A
// hole, or blocks that are only allocated, would cost a transaction of the file
// system's journal at the first write of each block.
func zeros(f *os.File, from, to int64) error {
	block := make([]byte, 64<<10)
	for from < to {
		part := block[:min(int64(len(block)), to-from)]
		if _, err := f.WriteAt(part, from); err != nil {
			return err
		}
		from += int64(len(part))
	}
	return f.Sync()
}
