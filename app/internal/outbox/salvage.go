package outbox

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
)

// salvage sets a damaged file aside, and replaces it by one with the records that can still be read.
func (b *Box) salvage(walk Walk) error {
	if err := build(b.path, func(in buckets) error { return b.copyIntact(walk, in) }); err != nil {
		return fmt.Errorf("%w, and cannot be replaced: %w", errDamaged, err)
	}
	if err := os.RemoveAll(b.path + damagedSuffix); err != nil {
		return err
	}
	// After a rename, a power cut could leave no file at path.
	if err := os.Link(b.path, b.path+damagedSuffix); err != nil {
		return err
	}
	return os.Rename(b.path+newSuffix, b.path)
}

func (b *Box) copyIntact(walk Walk, in buckets) (failed error) {
	found := strays{}
	err := b.scan(walk, func(bucket, key, value []byte) {
		if bucket == nil {
			found.add(in, key, value)
		} else if failed == nil {
			failed = in[string(bucket)].Put(key, bytes.Clone(value))
		}
	})
	if !errors.Is(err, errDamaged) {
		failed = errors.Join(err, failed)
	}
	if failed != nil {
		return failed
	}
	return found.store(in)
}

// strays has the waiting jobs to which no branch leads, by key. The value is nil if two different jobs have that key,
// as after a failed commit. Then nothing tells which one was acknowledged.
type strays map[string][]byte

// add takes a value from any leaf of the file. The buckets have all that the tree leads to.
func (s strays) add(in buckets, key, value []byte) {
	j, err := decodeJob(key, value)
	if err != nil || !boundsOf(in[linesBucket], j.Queue).covers(j.Number) || in[jobsBucket].Get(key) != nil {
		return
	}
	if other, exists := s[string(key)]; exists && !bytes.Equal(other, value) {
		value = nil
	}
	s[string(key)] = bytes.Clone(value)
}

func (s strays) store(in buckets) error {
	for _, key := range slices.Sorted(maps.Keys(s)) { // bbolt is slow with keys in any order
		if s[key] == nil {
			continue
		}
		if err := in[jobsBucket].Put([]byte(key), s[key]); err != nil {
			return err
		}
	}
	return nil
}
