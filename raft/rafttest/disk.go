package rafttest

import (
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// Disk is the stable storage of a node. It writes one batch at a time, in
// parallel to all other events, like the storage goroutine of a real device.
type Disk struct {
	MinDelay Time // of one write
	MaxDelay Time
	Writes   int // finished writes since the start

	cluster *Cluster
	node    *Node
	rng     *Rand
	stuck   bool
	state   raft.HardState
	// founding is the stored promise of a founding.
	founding raft.Founding
	// entries are the durable entries, and before them those that the durable
	// snapshot replaces. Only entries from first on are really stored.
	entries  history
	snapshot *raft.Snapshot // nil for none
	first    raft.Index
	queue    []raft.Save
	writing  int    // number of saves in queue that the current write covers
	seq      uint64 // number of the last save in this boot
	last     raft.Index
	crashes  int // distinguishes completions of writes from an earlier boot
	waiting  bool
	failing  bool // the current write will fail
	full     bool // only hard states fit
	refused  bool // the waiting saves did not fit
	// forgotten has, by term, the last entry that was durable and then lost (forgetful.go).
	forgotten map[raft.Term]raft.Index
}

// submit queues a save. It becomes durable after all earlier ones.
func (d *Disk) submit(s raft.Save) {
	if s.Seq != d.seq+1 {
		d.cluster.violate("save order", "%v: save %d follows save %d", d.node, s.Seq, d.seq)
	}
	d.seq = s.Seq
	if s.Reset {
		if s.Snapshot == nil || s.First != s.Snapshot.Index+1 {
			d.cluster.violate("save order", "%v: save %d drops the log without a snapshot in its place", d.node, s.Seq)
			return
		}
		d.last = s.Snapshot.Index
	}
	for i, e := range s.Entries {
		if i == 0 && e.Index > d.last+1 || i > 0 && e.Index != d.last+1 || e.Index == 0 {
			d.cluster.violate("save order", "%v: save %d holds entry %d after entry %d", d.node, s.Seq, e.Index, d.last)
		}
		d.last = e.Index
	}
	d.queue = append(d.queue, s)
	d.start()
}

func (d *Disk) start() {
	if d.writing > 0 || len(d.queue) == 0 || d.idle() {
		return
	}
	d.writing = len(d.queue)
	crashes := d.crashes
	d.cluster.clock.after(d.rng.Between(d.MinDelay, d.MaxDelay), func() {
		if crashes == d.crashes {
			d.finish()
		}
	})
}

func (d *Disk) finish() {
	if d.stuck {
		d.waiting = true
		return
	}
	d.waiting = false
	if d.failing {
		// It is unknown how much of the write reached the disk. The device must
		// stop, and reads the content after a restart (Rebello et al., ATC 2020).
		d.cluster.tracef("%v: a sync fails", d.node)
		d.node.Crash()
		return
	}
	if d.refuse() {
		return
	}
	seq := d.queue[d.writing-1].Seq
	d.write(d.writing)
	d.writing = 0
	d.Writes++
	d.cluster.input(d.node, fmt.Sprintf("save %d is durable", seq), func(c *raft.Core) { c.Saved(seq) })
	d.start()
}

// write makes the first n saves in the queue durable.
func (d *Disk) write(n int) {
	if n == 0 {
		return
	}
	merged := d.merged(n)
	d.state = merged.State
	if merged.Founding != nil {
		d.founding = *merged.Founding
	}
	d.change(merged)
	d.queue = append(d.queue[:0:0], d.queue[n:]...)
}

// change applies a save to the entries and the snapshot. A real disk does this
// atomically, and so must this one.
func (d *Disk) change(s raft.Save) {
	if s.Reset {
		if s.Snapshot == nil || s.First != s.Snapshot.Index+1 {
			d.cluster.violate("save order", "%v: save %d, merged, drops the log without a snapshot in its place", d.node, s.Seq)
			return
		}
		d.entries = history{}
		d.entries.standIn(&d.cluster.check.committed, s.Snapshot.Index)
		d.first = s.First
	}
	if s.Snapshot != nil {
		if d.snapshot != nil && s.Snapshot.Index <= d.snapshot.Index {
			d.cluster.violate("snapshots never go back", "%v: that at %d takes the place of that at %d", d.node, s.Snapshot.Index, d.snapshot.Index)
		}
		d.snapshot = s.Snapshot
	}
	if len(s.Entries) > 0 && (s.Entries[0].Index > d.entries.last()+1 || s.Entries[0].Index < d.first) {
		d.cluster.violate("save order", "%v: save %d, merged, holds entry %d, and %d to %d are stored", d.node, s.Seq, s.Entries[0].Index, d.first, d.entries.last())
		return
	}
	d.entries.replace(s.Entries)
	through := raft.Index(0)
	if d.snapshot != nil {
		through = d.snapshot.Index
	}
	if s.First == 0 || s.First > through+1 || through > d.entries.last() {
		d.cluster.violate("the snapshot and the log are one", "%v: save %d needs entries from %d on; the snapshot stands for %d, %d are stored", d.node, s.Seq, s.First, through, d.entries.last())
		return
	}
	if d.rng.Chance(500) { // a real log may delete old entries, but need not
		d.first = max(d.first, s.First)
	}
}

// crash drops the saves that are not durable. A random part of the pending saves
// still reaches the disk.
func (d *Disk) crash() {
	if n := d.rng.Intn(len(d.queue) + 1); !d.full {
		d.write(n)
	}
	d.queue, d.writing, d.seq, d.waiting, d.failing, d.refused = nil, 0, 0, false, false, false
	d.last = d.entries.last()
	d.crashes++
}

// stored returns the content that a restart reads.
func (d *Disk) stored() raft.Stored {
	return raft.Stored{State: d.state, Founding: d.founding, Snapshot: d.snapshot, Entries: append([]raft.Entry(nil), d.entries.entries[d.first-1:]...)}
}

// Stick makes all writes hang until Unstick, like an fsync that hangs.
func (d *Disk) Stick() { d.stuck = true }

// FailNext makes the next write fail. Then the node stops, as a real device
// does.
func (d *Disk) FailNext() { d.failing = true }

// Unstick ends Stick.
func (d *Disk) Unstick() {
	d.stuck = false
	if d.waiting {
		d.finish()
	}
}

// Durable returns the last durable entry's index, and the durable hard state.
func (d *Disk) Durable() (raft.Index, raft.HardState) { return d.entries.last(), d.state }
