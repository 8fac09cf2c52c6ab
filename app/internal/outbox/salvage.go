package outbox

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

// salvage sets a damaged file aside, and replaces it by a file with the jobs and accepted keys that can still be read.
func (b *Box) salvage(read Reader) error {
	err := b.withFile(func(f io.ReaderAt, size int64) error {
		return build(b.path, func(in buckets) error { return b.copyIntact(read, f, size, in) })
	})
	if err != nil {
		return fmt.Errorf("%w, and cannot be replaced: %w", errDamaged, err)
	}
	if err := os.RemoveAll(b.path + damagedSuffix); err != nil {
		return err
	}
	// The damaged file is linked and not renamed, because a power cut between two renames would leave no file at path.
	if err := os.Link(b.path, b.path+damagedSuffix); err != nil {
		return err
	}
	return os.Rename(b.path+newSuffix, b.path)
}

func (b *Box) copyIntact(read Reader, f io.ReaderAt, size int64, in buckets) (failed error) {
	recorded, err := b.scan(read, f, size, func(bucket, key, value []byte) {
		if failed == nil {
			failed = in[string(bucket)].Put(key, bytes.Clone(value))
		}
	})
	if !errors.Is(err, errDamaged) {
		failed = errors.Join(err, failed)
	}
	if failed != nil || read.Leaves == nil {
		return failed
	}
	found := unlinkedJobs{}
	read.Leaves(f, size, func(key, value []byte) {
		if in[jobsBucket].Get(key) == nil {
			found.add(recorded, key, value)
		}
	})
	return found.store(in)
}

// unlinkedJobs has the waiting jobs to which no branch leads, by key. The value is nil if two different jobs have that
// key, as after a failed commit. Neither job is kept then, because nothing tells which one was confirmed.
type unlinkedJobs map[string][]byte

// add looks at a record from any leaf of the file, and keeps it if it is a job within the recorded bounds.
func (s unlinkedJobs) add(recorded map[string]bounds, key, value []byte) {
	j, err := decodeJob(key, value)
	if err != nil || !recorded[j.Queue].covers(j.Number) {
		return
	}
	if other, exists := s[string(key)]; exists && !bytes.Equal(other, value) {
		value = nil
	}
	s[string(key)] = bytes.Clone(value)
}

func (s unlinkedJobs) store(in buckets) error {
	// The keys are sorted, because bbolt is slow with keys in random order.
	for _, key := range slices.Sorted(maps.Keys(s)) {
		if s[key] == nil {
			continue
		}
		if err := in[jobsBucket].Put([]byte(key), s[key]); err != nil {
			return err
		}
	}
	return nil
}
