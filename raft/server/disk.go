package server

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// disk is the storage goroutine. Saves that arrive during a write are merged
// into one Save (group commit). The core's limit on unsaved entries bounds its
// size.
type disk struct {
	log     Log
	results chan result

	// Fields that only the goroutine uses:
	state raft.HardState // last durable hard state
	full  bool           // the waiting save did not fit; the goroutine retries it regularly
	short bool           // last reported value
	tried time.Time      // when the goroutine last wrote, or last asked for room

	began      atomic.Pointer[time.Time]  // start of the current write; nil: no write
	compaction atomic.Pointer[compaction] // nil: none; only the goroutine uses its fields
	mu         sync.Mutex
	waiting    *raft.Save
	wake       chan struct{} // has one element if there may be work
	quit       chan struct{}
	ended      chan struct{}
}

// result reports which saves are durable, or the final error.
type result struct {
	seq   uint64 // all saves up to this one are durable; 0: no news
	state uint64 // the hard state of this save is durable; 0: no news
	short bool   // there is no room for further commands
	err   error

	took time.Duration // of the write that made seq durable
}

// roomEvery is the interval between checks for free space on a full disk. A
// check writes nothing while the file system reports no free space.
const roomEvery = time.Second

func newDisk(log Log, state raft.HardState) *disk {
	return &disk{
		log: log, state: state, results: make(chan result, 1),
		wake: make(chan struct{}, 1), quit: make(chan struct{}), ended: make(chan struct{}),
	}
}

// put queues a save. It does not block.
func (d *disk) put(s raft.Save) {
	d.mu.Lock()
	if d.waiting == nil {
		d.waiting = &s
	} else {
		d.waiting.Merge(s)
	}
	d.mu.Unlock()
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

func (d *disk) take() *raft.Save {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.waiting
	d.waiting = nil
	return s
}

func (d *disk) run() {
	defer close(d.ended)
	if d.short = d.log.Short(); d.short {
		select {
		case d.results <- result{short: true}:
		case <-d.quit:
			return
		}
	}
	for {
		var retry <-chan time.Time // nil: never
		if pause, ok := d.pause(); ok {
			retry = time.After(pause)
		}
		select {
		case <-d.wake:
			if d.full && !d.promising() {
				continue
			}
		case <-retry:
		case <-d.quit:
			return
		}
		if r, tell := d.write(); tell && !d.report(r) {
			return
		}
		if err := d.compact(); err != nil {
			d.report(result{err: err})
			return
		}
	}
}

// report passes a result to the loop, and returns whether the goroutine goes on.
func (d *disk) report(r result) bool {
	select {
	case d.results <- r:
		return r.err == nil
	case <-d.quit:
		return false
	}
}

// write writes the waiting save. tell is false if there is nothing to report.
func (d *disk) write() (r result, tell bool) {
	began := time.Now()
	d.tried = began
	s := d.take()
	if s != nil {
		d.began.Store(&began)
		r.err = d.save(*s)
		if alone, rest, ok := snapshotFirst(s, d.state.Commit); ok && errors.Is(r.err, raft.ErrDiskFull) {
			if r.err = d.log.Save(alone); r.err == nil {
				s, d.state, r.state = &rest, alone.State, alone.Seq
				r.err = d.log.Save(rest)
			}
		}
		d.began.Store(nil)
		switch {
		case errors.Is(r.err, raft.ErrDiskFull):
			if state := r.state; state != 0 {
				r, d.full = result{state: state}, true
			} else {
				r = d.writeState(s)
			}
			d.putBack(*s)
		case r.err == nil:
			r.seq, d.state, d.full = s.Seq, s.State, false
			r.took = time.Since(began)
		}
	}
	r.short = d.log.Short()
	tell = r.seq != 0 || r.state != 0 || r.err != nil || r.short != d.short
	d.short = r.short
	return r, tell
}

// snapshotFirst splits a save with a snapshot and entries into two saves. A full
// disk has room for a snapshot, and for entries after the snapshot has replaced
// the log, but not for both at once. commit is the durable commit index.
func snapshotFirst(s *raft.Save, commit raft.Index) (alone, rest raft.Save, ok bool) {
	if s.Snapshot == nil || len(s.Entries) == 0 {
		return alone, rest, false
	}
	at, first := s.Snapshot.Index, s.Entries[0].Index
	alone = raft.Save{Seq: s.Seq, State: s.State, Snapshot: s.Snapshot, Reset: s.Reset, First: s.First}
	alone.State.Commit = max(commit, at)
	rest = *s
	rest.Snapshot, rest.Reset = nil, false
	if first <= at+1 {
		// The entries replace all stored entries after the snapshot, and perhaps
		// some before it. No stored entry may stay beside the snapshot.
		alone.Reset, alone.First = true, at+1
		rest.Entries = s.Entries[min(at+1-first, raft.Index(len(s.Entries))):]
	}
	return alone, rest, true
}

// writeState writes the hard state of a save that did not fit, if it is worth
// it. There is always room for a hard state, and an election may wait for it.
func (d *disk) writeState(s *raft.Save) (r result) {
	d.full = true
	if !d.promises(s) {
		return r
	}
	alone := raft.Save{Seq: s.Seq, State: s.State, Founding: s.Founding, First: s.First}
	// The entries of this save are not stored. Other entries may be stored at the
	// same indexes, so the commit index stays as it was.
	alone.State.Commit = d.state.Commit
	switch err := d.log.Save(alone); {
	case errors.Is(err, raft.ErrDiskFull):
	case err != nil:
		r.err = err
	default:
		r.state, d.state = s.Seq, alone.State
	}
	return r
}

// promises reports whether s has a new promise, which is written alone if the
// rest does not fit. Only a member makes one. A device that founds or enters a
// cluster needs the first entries, too: with the hard state alone it would belong
// to a cluster whose members it does not know.
func (d *disk) promises(s *raft.Save) bool {
	return s.State.Cluster == d.state.Cluster &&
		(s.State.Term != d.state.Term || s.State.Vote != d.state.Vote || s.Founding != nil)
}

// promising reports whether the waiting save has a new promise.
func (d *disk) promising() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.waiting != nil && d.promises(d.waiting)
}

// putBack requeues a save that did not fit, ahead of newer saves.
func (d *disk) putBack(s raft.Save) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.waiting != nil {
		s.Merge(*d.waiting)
	}
	d.waiting = &s
}

// writingFor returns the duration of the current write, 0 if there is none.
func (d *disk) writingFor() time.Duration {
	if began := d.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// stop ends the goroutine and waits for the current write. Afterwards the owner
// of the log may close it.
func (d *disk) stop() {
	close(d.quit)
	<-d.ended
}
