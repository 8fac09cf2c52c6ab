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
	// lockTimeout limits the wait for another program that has opened the file.
	lockTimeout = 500 * time.Millisecond
	// fillPercent packs the pages tightly, because the buckets grow only at their ends.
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
	err = recoverBolt(func() error {
		// The fdatasync of a commit also makes a new size durable, so growth needs no flush of its own.
		db, err = bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, PageSize: pageSize, NoFreelistSync: true, NoGrowSync: true})
		return err
	})
	return db, err
}

// recoverBolt calls f, and turns a panic of bbolt or a fault in its memory map into an error.
func recoverBolt(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errPanicked, p)
		}
	}()
	return f()
}

// buckets has the buckets of a transaction that writes, by name.
type buckets map[string]*bolt.Bucket

func update(db *bolt.DB, change func(buckets) error) error {
	return recoverBolt(func() error {
		return db.Update(func(tx *bolt.Tx) error {
			all := buckets{}
			for _, name := range []string{jobsBucket, keysBucket, boundsBucket} {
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

// isCardFull reports whether a write has failed for lack of space. A failed flush does not count, whatever its cause,
// because nobody knows what it has left on the card.
func isCardFull(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || failed.Op == "sync" {
		return false
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// build makes a database under a temporary name beside path, so that a power cut leaves no half-made file at path.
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

// attach opens the file at path. It flushes the folder first, because a job is not durable until the file's name is.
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
	scanFile := func(f io.ReaderAt, size int64) (err error) {
		recorded, err = b.scan(read, f, size, func(_, _, _ []byte) {})
		return err
	}
	err := b.withFile(scanFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if errors.Is(err, errDamaged) {
		if err = b.salvage(read); err == nil {
			// The new file is read again, because the records of a damaged file come in any order.
			err = b.withFile(scanFile)
		}
	}
	if err != nil {
		return err
	}
	if err := b.attach(); err != nil {
		return err
	}
	// Some bounds are missing, and any commit writes them.
	if len(recorded) < len(b.backlogs) {
		// The error is not returned: State shows a failure, and a full card may have room later.
		_ = b.commit(nil)
	}
	return nil
}

// withFile calls use with the file as it is on the card.
func (b *Box) withFile(use func(f io.ReaderAt, size int64) error) error {
	f, err := os.OpenFile(b.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// After a crash or a failed flush, the page cache may show a commit that the card lacks. The error of Fadvise is
	// ignored, because not every file system supports the call.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	if err := f.Sync(); err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return use(f, info.Size())
}

// scan rebuilds the state in memory from the intact jobs and accepted keys of a file, and passes each of those records
// to keep. It returns the recorded bounds by queue, also together with errDamaged.
func (b *Box) scan(read Reader, f io.ReaderAt, size int64, keep func(bucket, key, value []byte)) (map[string]bounds, error) {
	clear(b.backlogs)
	clear(b.acceptedKeys)
	recorded := map[string]bounds{}
	var bad error
	err := read.Walk(f, size, func(bucket, key, value []byte) {
		var err error
		if string(bucket) == boundsBucket {
			recorded[string(key)], err = decodeBounds(key, value)
		} else if err = b.loadRecord(string(bucket), key, value); err == nil {
			keep(bucket, key, value)
		}
		if err != nil && !errors.Is(bad, errVersion) {
			bad = err
		}
	})
	switch {
	// A file of a later release must not be salvaged, which would drop the records that this release cannot read.
	case errors.Is(bad, errVersion):
		return nil, bad
	case err != nil || bad != nil || !boundsAgree(recorded, b.backlogs):
		return recorded, errDamaged
	}
	return recorded, nil
}

// loadRecord adds one job or accepted key to the state in memory.
func (b *Box) loadRecord(bucket string, key, value []byte) error {
	if bucket == jobsBucket {
		j, err := decodeJob(key, value)
		if err == nil {
			b.backlogs[j.Queue] = backlogOf(b.backlogs, j.Queue, []string{"the outbox of " + j.Queue}).with(j)
		}
		return err
	}
	var r acceptedKey
	if err := decode(key, value, &r); err != nil {
		return err
	}
	if bucket != keysBucket || len(key) != numberBytes {
		return errChecksum
	}
	b.acceptedKeys[r.Key] = r.Sum
	b.lastKeyNumber = binary.BigEndian.Uint64(key)
	return nil
}

func (b *Box) view(read func(*bolt.Tx) error) error {
	return recoverBolt(func() error { return b.db.Load().View(read) })
}
