package outbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	damagedSuffix = ".damaged"
	newSuffix     = ".new"
	pageSize      = 4096
	// lockTimeout limits the wait for a foreign tool that has opened the file.
	lockTimeout = 500 * time.Millisecond
	// fillPercent suits buckets that grow at their ends.
	fillPercent = 0.9
)

var (
	errDamaged  = errors.New("the file is damaged")
	errPanicked = errors.New("the file is damaged or unreadable")
)

// Reader reads a bbolt file without bbolt, which would end the process over a damaged page.
type Reader struct {
	// Walk is boltlog.Walk.
	Walk func(f io.ReaderAt, size int64, visit func(bucket, key, value []byte)) error
	// Leaves is boltlog.Leaves, or nil.
	Leaves func(f io.ReaderAt, size int64, visit func(key, value []byte))
}

func openBolt(path string) (db *bolt.DB, err error) {
	err = guard(func() error {
		// The fdatasync of a commit also makes a new size durable, so growth needs no flush of its own.
		db, err = bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, PageSize: pageSize, NoFreelistSync: true, NoGrowSync: true})
		return err
	})
	return db, err
}

// guard turns a panic of bbolt, or a fault in its memory map, into an error.
func guard(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errPanicked, p)
		}
	}()
	return f()
}

// buckets are those of a transaction that writes.
type buckets map[string]*bolt.Bucket

func update(db *bolt.DB, change func(buckets) error) error {
	return guard(func() error {
		return db.Update(func(tx *bolt.Tx) error {
			all := buckets{}
			for _, name := range []string{jobsBucket, keysBucket, linesBucket} {
				b, err := tx.CreateBucketIfNotExists([]byte(name))
				if err != nil {
					return err
				}
				b.FillPercent = fillPercent
				all[name] = b
			}
			return change(all)
		})
	})
}

func put(b *bolt.Bucket, key []byte, v any) error {
	value, err := encode(key, v)
	if err != nil {
		return err
	}
	return b.Put(key, value)
}

// isCardFull reports whether a write found no room. bbolt has then rolled back. A failed flush is no such error.
func isCardFull(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || failed.Op == "sync" {
		return false
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// build makes a database beside path, so that a power cut leaves no half-made file there.
func build(path string, fill func(buckets) error) error {
	if err := os.RemoveAll(path + newSuffix); err != nil {
		return err
	}
	db, err := openBolt(path + newSuffix)
	if err != nil {
		return err
	}
	err = update(db, fill)
	return errors.Join(err, db.Close())
}

// create makes the file with its first content. The caller holds writing.
func (b *Box) create(fill func(buckets) error) error {
	if err := build(b.path, fill); err != nil {
		return err
	}
	if err := os.Rename(b.path+newSuffix, b.path); err != nil {
		return err
	}
	return b.attach()
}

func (b *Box) attach() error {
	if err := smallfile.SyncDir(filepath.Dir(b.path)); err != nil {
		return err
	}
	db, err := openBolt(b.path)
	b.db.Store(db)
	return err
}

// load reads the file, if there is one. Only Open calls it.
func (b *Box) load(read Reader) error {
	var recorded map[string]bounds
	count := func(f io.ReaderAt, size int64) (err error) {
		recorded, err = b.scan(read, f, size, func(_, _, _ []byte) {})
		return err
	}
	err := b.withFile(count)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if errors.Is(err, errDamaged) {
		if err = b.salvage(read); err == nil {
			err = b.withFile(count) // the records of a damaged file come in any order
		}
	}
	if err != nil {
		return err
	}
	if err := b.attach(); err != nil {
		return err
	}
	if len(recorded) < len(b.lines) { // each commit writes the bounds
		_ = b.commit(nil) // State shows a failure, and a full card may have room later
	}
	return nil
}

// withFile passes the file to use, as it is on the card.
func (b *Box) withFile(use func(f io.ReaderAt, size int64) error) error {
	f, err := os.OpenFile(b.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// After a crash or a failed flush, the page cache may show a commit that the card lacks.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // not every file system supports it
	if err := f.Sync(); err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return use(f, info.Size())
}

// scan counts each intact job and receipt, and passes it to keep. It returns the bounds by queue, also with errDamaged.
func (b *Box) scan(read Reader, f io.ReaderAt, size int64, keep func(bucket, key, value []byte)) (map[string]bounds, error) {
	clear(b.lines)
	clear(b.receipts)
	recorded := map[string]bounds{}
	var bad error
	err := read.Walk(f, size, func(bucket, key, value []byte) {
		var err error
		if string(bucket) == linesBucket {
			recorded[string(key)], err = decodeBounds(key, value)
		} else if err = b.count(string(bucket), key, value); err == nil {
			keep(bucket, key, value)
		}
		if err != nil && !errors.Is(bad, errVersion) {
			bad = err
		}
	})
	switch {
	case errors.Is(bad, errVersion):
		return nil, bad
	case err != nil || bad != nil || !agree(recorded, b.lines):
		return recorded, errDamaged
	}
	return recorded, nil
}

func (b *Box) count(bucket string, key, value []byte) error {
	if bucket == jobsBucket {
		j, err := decodeJob(key, value)
		if err == nil {
			b.lines[j.Queue] = lineOf(b.lines, j.Queue, []string{"the outbox of " + j.Queue}).with(j)
		}
		return err
	}
	var r receipt
	if err := decode(key, value, &r); err != nil {
		return err
	}
	if bucket != keysBucket || len(key) != numberBytes {
		return errChecksum
	}
	b.receipts[r.Key] = r.Sum
	b.lastReceipt = binary.BigEndian.Uint64(key)
	return nil
}

func (b *Box) view(read func(*bolt.Tx) error) error {
	return guard(func() error { return b.db.Load().View(read) })
}
