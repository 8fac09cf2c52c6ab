package kv

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// A snapshot has a version byte, and then the applied index and the number of keys as uvarints.
// Each key follows in order: the length of the key, the key, the index of its last change, its
// deadline (0: none), the length of the value, and the value. Package raft adds the checksum.
//
// From LevelFences on the version is 2. Each deadline is then followed by the token of the key's lock (0: none),
// keys may be private, and the recent commands come last. From LevelTrail on the version is 3, and the Trail follows.
const (
	snapshotVersion = 1
	fencesVersion   = 2
	trailVersion    = 3
)

// maxStoredBytes is the largest value in a snapshot. A private one may have a header before a program's value.
const maxStoredBytes = MaxValueBytes + MaxOverhead

// ErrBadSnapshot means that the bytes are not a snapshot that this version can read.
var ErrBadSnapshot = errors.New("not a snapshot of the key/value state")

// Snapshot returns the whole state as bytes. It runs on the goroutine of Apply.
func (s *Store) Snapshot() []byte { return s.SnapshotAfter(nil) }

// SnapshotAfter returns head followed by a Snapshot, in a new buffer.
func (s *Store) SnapshotAfter(head []byte) []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.encode(head, false)
}

// SharedSnapshot is SnapshotAfter. From then on the values of the state share memory
// with the result, which must not be changed. So a snapshot that is kept costs little memory.
func (s *Store) SharedSnapshot(head []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.encode(head, true)
}

func (s *Store) encode(head []byte, share bool) []byte {
	// The numbers of a key take at most numberBytes of its keyOverhead.
	const numberBytes = 32
	size := len(head) + numberBytes + s.bytes - len(s.items)*(keyOverhead-numberBytes)
	version := byte(snapshotVersion)
	if s.knowsFences() {
		version = fencesVersion
		size += numberBytes + s.recent.bytes + s.ephemeral.byToken.n*(keyOverhead+maxAttachedBytes)
	}
	if s.storesTrail() {
		version = trailVersion
		size += s.trail.mostBytes()
	}
	b := append(append(make([]byte, 0, size), head...), version)
	b = binary.AppendUvarint(b, uint64(s.applied))
	b = binary.AppendUvarint(b, uint64(len(s.items)))
	for key := range s.order.from("") {
		it := s.items[key]
		b = binary.AppendUvarint(b, uint64(len(key)))
		b = append(b, key...)
		b = binary.AppendUvarint(b, uint64(it.index))
		b = binary.AppendUvarint(b, uint64(it.deadline))
		if version >= fencesVersion {
			b = binary.AppendUvarint(b, uint64(it.lock))
		}
		b = binary.AppendUvarint(b, uint64(len(it.value)))
		b = append(b, it.value...)
		if share && it.value != nil {
			it.value = b[len(b)-len(it.value) : len(b) : len(b)]
			s.items[key] = it
		}
	}
	if version >= fencesVersion {
		b = s.recent.append(b)
	}
	if version >= trailVersion {
		b = s.trail.append(b)
	}
	return b
}

// Restore replaces the whole state by the state of a Snapshot. It runs on the goroutine of Apply.
// An error is ErrBadSnapshot and leaves the state unchanged.
func (s *Store) Restore(data []byte) error {
	fresh := New(Options{})
	if err := fresh.decode(data); err != nil {
		return err
	}
	s.replace(fresh)
	return nil
}

// replace takes over the whole state of fresh.
func (s *Store) replace(fresh *Store) {
	s.mu.Lock()
	s.items, s.order, s.deadlines = fresh.items, fresh.order, fresh.deadlines
	s.bytes, s.applied = fresh.bytes, fresh.applied
	s.ephemeral = fresh.ephemeral
	s.recent = fresh.recent
	s.trail = fresh.trail
	s.past.forget()
	s.mu.Unlock()
	s.restored(fresh.applied, fresh.trail.clone())
}

// decode fills an empty Store. The values share memory with data.
func (s *Store) decode(data []byte) error {
	if len(data) == 0 || data[0] < snapshotVersion || data[0] > trailVersion {
		return fmt.Errorf("%w: it is of another version", ErrBadSnapshot)
	}
	hasFences := data[0] >= fencesVersion
	r := wire.Reader{Rest: data[1:]}
	s.applied = raft.Index(r.Number())
	last := ""
	for i, n := uint64(0), r.Number(); i < n; i++ {
		key, index, deadline := string(r.Take(r.Size(MaxKeyBytes))), r.Number(), r.Number()
		var lock raft.Index
		if hasFences {
			lock = raft.Index(r.Number())
		}
		value := r.Take(r.Size(maxStoredBytes))
		validKey := (hasFences && isPrivate(key)) || CheckKey(key) == nil
		switch {
		case r.Failed:
			return fmt.Errorf("%w: it ends too early, or something in it is too long", ErrBadSnapshot)
		case !validKey || i > 0 && key <= last:
			return fmt.Errorf("%w: key %d is out of order or none", ErrBadSnapshot, i)
		case index > uint64(s.applied) || index == 0:
			return fmt.Errorf("%w: key %q changed at index %d, after %d", ErrBadSnapshot, key, index, s.applied)
		}
		last = key
		s.set(key, item{value: value, index: raft.Index(index), deadline: raft.Time(deadline), lock: lock})
	}
	s.recent.floor = s.applied + 1
	if hasFences {
		s.recent = readRecent(&r)
	}
	s.trail = Trail{Replaced: s.applied}
	if data[0] >= trailVersion {
		s.trail = readTrail(&r)
	}
	s.trail.LastCommand = s.recent.last()
	if !r.End() {
		return fmt.Errorf("%w: it ends too early, or %d bytes follow its end", ErrBadSnapshot, len(r.Rest))
	}
	return nil
}
