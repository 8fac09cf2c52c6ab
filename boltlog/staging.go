package boltlog

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// A large snapshot is staged: small transactions write its data into the bucket
// "snapshots", under a new generation number. One more transaction stores its head
// under that number, and so makes it the stored snapshot. Until then a power cut
// leaves the old snapshot with its whole log. The data of all other generations
// are garbage, which further transactions delete.
var bucketSnapshots = []byte("snapshots")

const (
	// formatStaged is the version of the value "ring" while the stored snapshot is a
	// staged one. A release without staging then reports ErrVersion, and no damage.
	formatStaged = 2
	// Sizes in rings. One step writes as much as the transaction of a full ring.
	stageFrom   = 4 // Save stages a larger snapshot
	deleteRings = 8 // one step deletes this much; bbolt reads each of the pages
)

// staging is the state of the bucket "snapshots".
type staging struct {
	stored  raft.Index // generation of the stored snapshot; 0: it lies in "data"
	garbage bool

	snapshot   *raft.Snapshot // the one that is being staged, or nil
	generation raft.Index
	written    int // bytes, in whole pieces
}

// Compact does one short step towards replacing the stored snapshot by s, and
// deleting the entries before first. The stored log must have the last entry of s.
// The caller repeats the call until done, and may save in between. A Save with
// another snapshot ends the work. Errors are those of Save.
func (l *Log) Compact(s *raft.Snapshot, first raft.Index) (done bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false, ErrClosed
	}
	if l.failed != nil {
		return false, l.failed
	}
	done, err = l.compact(s, max(first, l.first))
	return done, l.conclude(fmt.Sprintf("store snapshot %d in", s.Index), err)
}

func (l *Log) compact(s *raft.Snapshot, first raft.Index) (done bool, err error) {
	if s.Index > l.last || s.Index < l.covered || first > s.Index+1 {
		return false, fmt.Errorf("%w: a snapshot at %d that needs entry %d, where %d to %d are stored", ErrGap, s.Index, first, l.first, l.last)
	}
	step := l.unchanged()
	switch {
	case s.Index > l.covered:
		ready, err := l.stage(s)
		if err != nil {
			return false, err
		}
		if !ready {
			return false, nil // the next step stages more of it
		}
		step.snapshot = s
		if l.disk.short { // room matters more than short steps
			step.first = first
		}
	case l.first < first:
		if step.first, err = l.nextFirst(first); err != nil {
			return false, err
		}
	case l.staging.garbage:
		return false, l.sweep()
	default:
		return true, nil
	}
	return false, l.seal(step)
}

// unchanged returns a transaction that only empties the ring.
func (l *Log) unchanged() sealing {
	return sealing{state: l.state, first: l.first, last: l.last, records: l.unsealed}
}

func (l *Log) ringBytes() int { return l.ring.slots * sectorSize }

// stage does one step for the data of s, or reports that the final transaction must
// write the rest: because it is small, or because the disk has no room to spare.
func (l *Log) stage(s *raft.Snapshot) (ready bool, err error) {
	if l.staging.snapshot != s {
		l.staging.abandon()
		l.staging.snapshot = s
		l.staging.generation = raft.Index(l.ring.epoch + 1)
	}
	if l.staging.garbage {
		return false, l.sweep()
	}
	d := l.disk
	rest := len(s.Data) - l.staging.written
	// The file grows in steps too, and by the larger reserve that s will need.
	larger := max(snapshotPages(s)-d.snapshot, 0)
	if d.free < dataPages(rest)+d.reserve()+larger+larger/4+2*d.step() {
		err := d.grow(d.slots)
		if errors.Is(err, raft.ErrDiskFull) {
			d.short = true
			return true, nil
		}
		return false, err
	}
	step := l.unchanged()
	step.stage = l.ringBytes() / pieceSize * pieceSize
	if rest <= step.stage {
		return true, nil
	}
	return false, l.seal(step)
}

// prepare precedes the transaction of a Save with a snapshot. It stages a large
// one, because bbolt keeps all pages of a transaction in memory.
func (l *Log) prepare(s *raft.Snapshot) error {
	if len(s.Data) <= stageFrom*l.ringBytes() {
		l.staging.abandon()
		return l.sweepAll()
	}
	for {
		ready, err := l.stage(s)
		if err != nil {
			return err
		}
		if ready {
			return nil
		}
	}
}

func (l *Log) sweep() error {
	step := l.unchanged()
	step.sweep = deleteRings * l.ringBytes() / pieceSize
	return l.seal(step)
}

// sweepAll deletes the garbage, as far as a full disk allows.
func (l *Log) sweepAll() (err error) {
	for l.staging.garbage && err == nil {
		err = l.sweep()
	}
	if errors.Is(err, raft.ErrDiskFull) {
		return nil
	}
	return err
}

// nextFirst returns the first entry after one step of deleting the entries before goal.
func (l *Log) nextFirst(goal raft.Index) (first raft.Index, err error) {
	first = goal
	find := func(tx *bolt.Tx) error {
		left := deleteRings * l.ringBytes()
		c := tx.Bucket(bucketData).Cursor()
		for key, piece := c.Seek(pieceKey(kindEntry, 0, 0)); key != nil; key, piece = c.Next() {
			if left -= keyLen + len(piece); left < 0 {
				first = min(indexOf(key)+1, goal)
				break
			}
		}
		return nil
	}
	err = guard("read", func() error { return l.db.View(find) })
	return first, err
}

func (g *staging) abandon() {
	*g = staging{stored: g.stored, garbage: g.garbage || g.written > 0}
}

// put does the part of a transaction that concerns snapshots, and updates g.
func (g *staging) put(tx *bolt.Tx, s sealing) error {
	var err error
	switch {
	case s.stage > 0:
		err = g.putData(tx, s.stage/pieceSize)
	case s.snapshot != nil:
		err = g.putSnapshot(tx, s.snapshot)
	}
	if err != nil {
		return err
	}
	if s.sweep == 0 || !g.garbage {
		return nil
	}
	return g.dropGarbage(tx.Bucket(bucketSnapshots), s.sweep)
}

func (g *staging) putData(tx *bolt.Tx, pieces int) error {
	b, err := tx.CreateBucketIfNotExists(bucketSnapshots)
	if err != nil {
		return err
	}
	b.FillPercent = 1
	for range pieces {
		rest := g.snapshot.Data[g.written:]
		piece := rest[:min(len(rest), pieceSize)]
		if err := b.Put(pieceKey(kindSnapshot, g.generation, g.written/pieceSize), piece); err != nil {
			return err
		}
		g.written += len(piece)
	}
	return nil
}

// putSnapshot makes s the stored snapshot.
func (g *staging) putSnapshot(tx *bolt.Tx, s *raft.Snapshot) error {
	b := tx.Bucket(bucketData)
	head, err := wire.AppendSnapshotHead(nil, *s)
	if err != nil {
		return fmt.Errorf("encode the head of the snapshot: %w", err)
	}
	if err := dropValues(b, kindSnapshotHead, 0, math.MaxUint64); err != nil {
		return fmt.Errorf("drop the head of the old snapshot: %w", err)
	}
	if err := dropValues(b, kindSnapshot, 0, 1); err != nil {
		return fmt.Errorf("drop the old snapshot: %w", err)
	}
	next := staging{garbage: g.garbage || g.stored != 0}
	if g.snapshot == s {
		next.stored = g.generation
		err = g.putData(tx, (len(s.Data)-g.written)/pieceSize+1)
	} else {
		err = putValue(b, kindSnapshot, 0, s.Data)
	}
	if err != nil {
		return fmt.Errorf("put the data of the snapshot: %w", err)
	}
	*g = next
	return putValue(b, kindSnapshotHead, g.stored, head)
}

// dropGarbage deletes up to this many pieces. Staging begins only when no garbage is left.
func (g *staging) dropGarbage(b *bolt.Bucket, pieces int) error {
	c := b.Cursor()
	at := pieceKey(kindSnapshot, 0, 0)
	for range pieces {
		key, _ := c.Seek(at)
		if key != nil && indexOf(key) == g.stored {
			key, _ = c.Seek(pieceKey(kindSnapshot, g.stored+1, 0))
		}
		if key == nil {
			g.garbage = false
			break
		}
		at = bytes.Clone(key)
		if err := c.Delete(); err != nil {
			return err
		}
	}
	return nil
}

// format returns the version of the value "ring".
func (g *staging) format() byte {
	if g.stored != 0 {
		return formatStaged
	}
	return format
}

// addStaged adds the next piece of the bucket "snapshots", which is read after "data".
func (c *content) addStaged(key, piece []byte) error {
	if len(key) != keyLen || key[0] != kindSnapshot {
		return fmt.Errorf("%w: %x is no piece of a snapshot", ErrDamaged, key)
	}
	if indexOf(key) != c.staging.stored {
		c.staging.garbage = true
		return nil
	}
	return c.addPiece(key, piece)
}
