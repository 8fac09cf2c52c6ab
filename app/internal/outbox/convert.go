package outbox

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// This file converts the outbox of releases 0.6 and 0.7, which is a bbolt database with three buckets:
//
//	jobs    queue, a zero byte, Job.Number   ->  Job
//	keys    number in the order of arrival   ->  digest and sum of an idempotency key
//	lines   queue                            ->  number of its jobs; release 0.6 lacks this bucket
//
// Numbers have 8 bytes, big-endian. A value consists of a version byte, CBOR, and a CRC-32 of the key and those two.

const (
	databaseName = "outbox.db"
	// setAsideName is what those releases call a damaged database.
	setAsideName = "outbox.db.damaged"
)

// database has the intact records of a database.
type database struct {
	jobs   map[string][]Job
	keys   []acceptedKey
	counts map[string]int
}

// convert moves the jobs and keys of a database into the folder, and then removes the database. It may be repeated
// after a power cut. It also works beside existing backlogs, which a device has after a downgrade and a second upgrade.
func (b *Box) convert(s Storage) error {
	if err := b.keepDamaged(filepath.Join(s.DataDir, setAsideName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	path := filepath.Join(s.DataDir, databaseName)
	db, isWhole, err := readDatabase(path, s.Walk)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, k := range db.passKeysToJobs() {
		b.keys.addIfNew(k)
	}
	for _, name := range slices.Sorted(maps.Keys(db.jobs)) {
		if err := b.convertJobs(name, db.jobs[name]); err != nil {
			return fmt.Errorf("convert %s: %w", path, err)
		}
	}
	if err := b.keys.save(); err != nil {
		return err
	}
	if !isWhole {
		return b.keepDamaged(path)
	}
	return smallfile.Remove(path)
}

// convertJobs appends the jobs that an earlier try has not stored. It writes only whole segments, so such a try has
// left no gap. The jobs keep their Series and Number, because the cluster may have some of them already.
func (b *Box) convertJobs(name string, jobs []Job) error {
	if bl, exists := b.backlog(name); exists {
		newest, _, err := b.Read(name, bl.files.newest().first-1, MaxBytes, MaxBytes)
		if err != nil {
			return err
		}
		jobs = jobs[1+slices.IndexFunc(jobs, func(j Job) bool { return len(newest) > 0 && j.isSamePut(newest[len(newest)-1]) }):]
	}
	for len(jobs) > 0 {
		n := 0
		for bytes := 0; n < len(jobs) && bytes < maxSegmentBytes; n++ {
			bytes += jobs[n].size()
		}
		records, err := recordsOf(jobs[:n])
		if err != nil {
			return err
		}
		bl := b.backlogFor(name, userAfterRestart(name))
		if err := bl.files.appendSegment(records, func(int) error { return b.keys.save() }); err != nil {
			return err
		}
		b.noteStored(bl, jobs[:n])
		jobs = jobs[n:]
	}
	return nil
}

// keepDamaged gives a damaged database a name under which it stays, because its pages may have jobs that nothing
// leads to. The finding then depends on the note alone, so its advice deletes no job.
func (b *Box) keepDamaged(path string) error {
	if _, err := os.Lstat(path); err != nil {
		return err
	}
	kept := filepath.Join(filepath.Dir(path), databaseName+".kept-"+strings.ToLower(rand.Text()[:8]))
	if err := b.folder.ensure(); err != nil {
		return err
	}
	if err := b.folder.noteDamage("the outbox of an earlier release was damaged, and may still have jobs; it is kept as " + kept); err != nil {
		return err
	}
	if err := os.Rename(path, kept); err != nil {
		return err
	}
	return smallfile.SyncDir(filepath.Dir(path))
}

func readDatabase(path string, walk func(io.ReaderAt, int64, func(bucket, key, value []byte)) error) (db database, isWhole bool, err error) {
	if err := settle(path); err != nil {
		return db, false, err
	}
	file, err := os.Open(path)
	if err != nil {
		return db, false, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return db, false, err
	}
	db = database{jobs: map[string][]Job{}, counts: map[string]int{}}
	isWhole = true
	damage := walk(file, info.Size(), func(bucket, key, value []byte) { isWhole = db.add(string(bucket), key, value) && isWhole })
	for name, jobs := range db.jobs {
		// A damaged database yields its records in any order, and some of them twice.
		slices.SortFunc(jobs, func(a, b Job) int { return cmp.Compare(a.Number, b.Number) })
		db.jobs[name] = slices.CompactFunc(jobs, func(a, b Job) bool { return a.Number == b.Number })
	}
	// bbolt's pages have no checksum, so only the counts show that a damaged branch hides jobs.
	for name, count := range db.counts {
		for _, j := range db.jobs[name] {
			count -= j.count()
		}
		isWhole = isWhole && count == 0
	}
	return db, isWhole && damage == nil, nil
}

// add reports whether a record is intact.
func (db *database) add(bucket string, key, value []byte) bool {
	end := len(value) - crc32.Size
	if end < 1 || binary.BigEndian.Uint32(value[end:]) != crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value[:end]) {
		return false
	}
	decode := func(into any) bool { return wire.Unmarshal(value[1:end], into) == nil }
	switch bucket {
	case "jobs":
		var j Job
		name, number, _ := bytes.Cut(key, []byte{0})
		if len(number) != 8 || queue.CheckName(string(name)) != nil || !decode(&j) {
			return false
		}
		j.Number = binary.BigEndian.Uint64(number)
		db.jobs[string(name)] = append(db.jobs[string(name)], j)
		return true
	case "keys":
		var k struct {
			Key digest `cbor:"1,keyasint"`
			Sum uint32 `cbor:"2,keyasint"`
		}
		if !decode(&k) {
			return false
		}
		db.keys = append(db.keys, newAcceptedKey(k.Key, k.Sum, 0))
		return true
	case "lines":
		var bounds struct {
			Gone uint64 `cbor:"1,keyasint"`
			Last uint64 `cbor:"2,keyasint"`
			Jobs int    `cbor:"3,keyasint"`
		}
		isIntact := decode(&bounds)
		db.counts[string(key)] = bounds.Jobs
		return isIntact
	}
	return false
}

// passKeysToJobs makes the jobs with a remembered key repeatable, so that a Drop forgets their keys. It returns the
// keys of the jobs that are forwarded.
func (db *database) passKeysToJobs() (others []acceptedKey) {
	sums := map[digest]uint32{}
	for _, k := range db.keys {
		sums[k.digest()] = k.sum()
	}
	for _, jobs := range db.jobs {
		for i := range jobs {
			key := digestOf(jobs[i].Key)
			jobs[i].Sum, jobs[i].Repeatable = sums[key]
			delete(sums, key)
		}
	}
	return slices.DeleteFunc(db.keys, func(k acceptedKey) bool {
		_, isLeft := sums[k.digest()]
		return !isLeft
	})
}
