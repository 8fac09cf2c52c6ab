package envelope

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// A snapshot has a version byte, the table of keys, the last restore, the staged restore, and the
// inner App's snapshot. Package raft adds the checksum. Numbers are uvarints.
//
//	table           floor, number of records, and the records
//	last restore    ID, index (0: none), and term
//	staged restore  a byte, 1 if there is one, and then its ID, plan as in the
//	                command, time of the newest piece, length of the data, and data
//
// A record has the digest of the key, the differences of index, term and time from the previous
// record, the command's sum in 8 bytes, the flags, and the length and bytes of the result. The
// result is omitted if it equals the previous one.
const snapshotVersion = 1

// The flags of a record.
const (
	flagGuarded    = 1
	flagLost       = 2
	flagSameResult = 4
)

// ErrBadSnapshot means that the bytes are not a snapshot that this version can read.
var ErrBadSnapshot = errors.New("not a snapshot of the replicated state")

// Snapshot returns the whole state as bytes.
func (a *App) Snapshot() []byte { return append(a.SnapshotHead(), a.inner.Snapshot()...) }

// Backup returns the state for a backup: a snapshot without the staged restore.
func (a *App) Backup() []byte { return append(a.BackupHead(), a.inner.Snapshot()...) }

// SnapshotHead returns the part of a Snapshot that precedes the inner App's.
func (a *App) SnapshotHead() []byte { return a.encodeHead(a.staged) }

// BackupHead returns the part of a Backup that precedes the inner App's snapshot.
func (a *App) BackupHead() []byte { return a.encodeHead(nil) }

// Restoring reports whether a Snapshot would also have the pieces of a restore.
func (a *App) Restoring() bool { return a.staged != nil }

func (a *App) encodeHead(s *staged) []byte {
	const head, usualRecord = 128, 32
	room := head + len(a.table.byKey)*usualRecord
	if s != nil {
		room += len(s.data)
	}
	b := append(make([]byte, 0, room), snapshotVersion)
	b = a.table.append(b)
	b = append(b, a.last.id[:]...)
	b = binary.AppendUvarint(b, uint64(a.last.index))
	b = binary.AppendUvarint(b, uint64(a.last.term))
	if b = appendBool(b, s != nil); s != nil {
		b = append(b, s.plan.ID[:]...)
		b = s.plan.append(b)
		b = binary.AppendUvarint(b, uint64(s.touched))
		b = binary.AppendUvarint(b, uint64(len(s.data)))
		b = append(b, s.data...)
	}
	return b
}

func (t *table) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(t.floor))
	b = binary.AppendUvarint(b, uint64(len(t.byKey)))
	var last record
	for r := range t.records() {
		b = r.append(b, &last)
		last = r
	}
	return b
}

func (r *record) append(b []byte, last *record) []byte {
	b = append(b, r.key[:]...)
	b = binary.AppendUvarint(b, uint64(r.index-last.index))
	b = binary.AppendUvarint(b, uint64(r.term-last.term))
	b = binary.AppendUvarint(b, uint64(r.time-last.time))
	b = binary.BigEndian.AppendUint64(b, r.sum)
	flags := byte(0)
	if r.guarded {
		flags |= flagGuarded
	}
	if r.lost {
		flags |= flagLost
	}
	if r.result == last.result {
		return append(b, flags|flagSameResult)
	}
	b = binary.AppendUvarint(append(b, flags), uint64(len(r.result)))
	return append(b, r.result...)
}

// Restore replaces the whole state by the state of a Snapshot. An error leaves the state unchanged.
func (a *App) Restore(data []byte) error {
	s, err := decodeSnapshot(data, a.table.limits)
	if err != nil {
		return err
	}
	if err := a.inner.Restore(s.inner); err != nil {
		return err
	}
	a.mu.Lock()
	a.table, a.last, a.staged = s.table, s.last, s.staged
	a.mu.Unlock()
	a.refusesUntil.Store(0)
	a.keys.Store(int64(len(a.table.byKey)))
	return nil
}

// snapshot is a decoded snapshot. inner shares memory with the encoded bytes.
type snapshot struct {
	table  table
	last   restored
	staged *staged
	inner  []byte
}

func decodeSnapshot(data []byte, l Limits) (snapshot, error) {
	if len(data) == 0 || data[0] != snapshotVersion {
		return snapshot{}, fmt.Errorf("%w: this version reads format %d", ErrBadSnapshot, snapshotVersion)
	}
	r, s := readerOf(data[1:]), snapshot{table: newTable(l)}
	if err := s.table.read(&r); err != nil {
		return snapshot{}, err
	}
	copy(s.last.id[:], r.Take(len(s.last.id)))
	s.last.index, s.last.term = raft.Index(r.Number()), raft.Term(r.Number())
	if r.Bool() {
		s.staged = r.staged()
	}
	if r.Failed {
		return snapshot{}, fmt.Errorf("%w: a restore in it is cut off or impossible", ErrBadSnapshot)
	}
	s.inner = r.Rest
	return s, nil
}

// read fills an empty table.
func (t *table) read(r *reader) error {
	t.floor = raft.Index(r.Number())
	n := r.Number()
	if r.Failed || n > uint64(t.limits.Keys) {
		return fmt.Errorf("%w: it cannot have %d keys", ErrBadSnapshot, n)
	}
	t.slots = slices.Grow(t.slots, int(n))
	t.byKey = make(map[digest]slot, n)
	var last record
	for i := range n {
		last = r.record(last)
		switch {
		case r.Failed:
			return fmt.Errorf("%w: key %d of %d is cut off or impossible", ErrBadSnapshot, i+1, n)
		case t.find(last.key) != nil:
			return fmt.Errorf("%w: key %d is there twice", ErrBadSnapshot, i+1)
		case len(last.result) > t.limits.ResultBytes || t.bytes+last.cost() > t.limits.TableBytes:
			return fmt.Errorf("%w: key %d exceeds the limits in bytes", ErrBadSnapshot, i+1)
		}
		t.add(last)
	}
	return nil
}

// record reads the record after last.
func (r *reader) record(last record) record {
	var next record
	copy(next.key[:], r.Take(len(next.key)))
	next.index = raft.Index(r.sum(uint64(last.index)))
	next.term = raft.Term(r.sum(uint64(last.term)))
	next.time = raft.Time(r.sum(uint64(last.time)))
	if b := r.Take(8); len(b) == 8 {
		next.sum = binary.BigEndian.Uint64(b)
	}
	flags := r.Byte()
	next.guarded, next.lost = flags&flagGuarded != 0, flags&flagLost != 0
	if next.result = last.result; flags&flagSameResult == 0 {
		next.result = string(r.Take(r.Size(len(r.Rest))))
	}
	if flags > flagGuarded|flagLost|flagSameResult || next.lost && next.result != "" {
		r.Fail()
	}
	return next
}

// sum reads the difference from the previous number and returns the new number.
func (r *reader) sum(before uint64) uint64 {
	n := r.Number()
	if before+n < before {
		r.Fail()
	}
	return before + n
}

func (r *reader) staged() *staged {
	var id RestoreID
	copy(id[:], r.Take(len(id)))
	s := &staged{plan: r.plan(id), touched: raft.Time(r.Number())}
	s.data = r.Take(r.Size(s.plan.Size))
	return s
}
