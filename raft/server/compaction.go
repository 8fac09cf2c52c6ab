package server

import (
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// Compactor is a Log that can store a snapshot in short steps between saves.
type Compactor interface {
	// Compact does one step towards replacing the stored snapshot by s, and deleting the entries before first. The
	// stored log has all entries of s. Compact is called on the goroutine of Save until it reports done, or until a
	// Save has a snapshot. Its errors mean the same as the errors of Save.
	Compact(s *raft.Snapshot, first raft.Index) (done bool, err error)
}

const (
	// compactFrom is the size above which a snapshot is stored in steps. A slow card writes this much in half a second.
	compactFrom = 1 << 20
	// bytesPerStep is the size of saved entries that earns a further step. Without further steps, the log could grow
	// faster than it is compacted.
	bytesPerStep = 256 << 10
)

// compaction is a snapshot that is being stored in steps.
type compaction struct {
	snapshot *raft.Snapshot
	first    raft.Index
	// steps is the number of further steps that are due before the next save.
	steps int
	// blocked means that the last step did not fit on the disk.
	blocked bool
}

// save calls Log.Save, but may leave a large snapshot to compact. No promise depends on a snapshot that only shortens
// the log, because the stored log keeps its entries until the snapshot is durable.
func (d *disk) save(s raft.Save) error {
	if c := d.compaction.Load(); c != nil && s.Snapshot == nil {
		size := 0
		for _, e := range s.Entries {
			size += e.Size()
		}
		c.steps = size / bytesPerStep
		// No entry may be deleted while the snapshot that replaces it is not durable.
		s.First = 1
		return d.log.Save(s)
	}
	d.compaction.Store(nil)
	_, able := d.log.(Compactor)
	if !able || s.Snapshot == nil || s.Reset || len(s.Snapshot.Data) <= compactFrom || d.short || d.full {
		return d.log.Save(s)
	}
	c := &compaction{snapshot: s.Snapshot, first: s.First}
	s.Snapshot = nil
	s.First = 1
	err := d.log.Save(s)
	if err == nil {
		d.compaction.Store(c)
	}
	return err
}

// compact does the steps that are due, and at least one step. An error is final.
func (d *disk) compact() error {
	c := d.compaction.Load()
	if c == nil {
		return nil
	}
	began := time.Now()
	d.began.Store(&began)
	defer d.began.Store(nil)
	for c.steps++; c.steps > 0; c.steps-- {
		done, err := d.log.(Compactor).Compact(c.snapshot, c.first)
		if c.blocked = errors.Is(err, raft.ErrDiskFull); c.blocked {
			c.steps = 0
			return nil
		}
		if err != nil {
			d.compaction.Store(nil)
			return err
		}
		if done {
			d.compaction.Store(nil)
			return nil
		}
	}
	return nil
}

// pause returns the time until the disk has work without a new save. ok is false if it has no such work.
func (d *disk) pause() (pause time.Duration, ok bool) {
	c := d.compaction.Load()
	if c != nil && !c.blocked {
		return 0, true
	}
	return time.Until(d.tried.Add(roomEvery)), c != nil || d.full || d.short
}
