package boltlog

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/internal/sys/filelock"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// Log is an open database. Its methods may be called from any goroutine. Saves
// run one after the other.
type Log struct {
	mu     mutex
	db     *bolt.DB
	file   *os.File // the file descriptor that db uses
	lock   *os.File // the locked directory
	dir    string
	disk   *disk
	failed error // the first error of a save, final
	closed bool

	first, last raft.Index // first and last entry of the log; last is first-1 if the log is empty
	state       raft.HardState
	stored      ringState // as of the newest transaction
	ring        ring
	covered     raft.Index // by the stored snapshot
	staging     staging
	unsealed    []record // entries that are only in the ring
	payload     []byte   // of the current save
}

// mutex is a channel with room for one. The clock of a simulated disk (Options.Tapped) would stand still while a
// goroutine waits for a sync.Mutex.
type mutex chan struct{}

func (m mutex) Lock()   { m <- struct{}{} }
func (m mutex) Unlock() { <-m }

// Save makes s durable: the hard state and the entries. The entries replace
// every stored entry from s.Entries[0].Index on. After Save has returned nil,
// all of s is on stable storage. After a power cut during Save, either all of s
// or nothing of it is stored. A usual save is one write of one sector into the
// ring, and one sync. If the ring is full, or s has a snapshot, Save runs a
// transaction. The same transaction deletes the entries that the snapshot
// replaces.
//
// If the error is raft.ErrDiskFull, nothing was written and nothing has changed.
// The caller may save the same data again later, alone or together with newer
// data. In the meantime the caller may save a hard state without entries: there
// is always room for that. Save then lowers the commit index to the last stored
// entry.
//
// Every other error wraps ErrFailed and is final: every later Save returns the
// same error, and the caller must not send any further promise. This also
// applies to ErrGap and to data that cannot be encoded, although nothing was
// written. Otherwise a later save would seem to include the refused one. After
// Close the error is ErrClosed.
func (l *Log) Save(s raft.Save) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return ErrClosed
	}
	if l.failed != nil {
		return l.failed
	}
	err := l.save(&s)
	if err != nil || len(s.Entries) > 0 || s.Snapshot != nil { // a vote fits even if the disk is full
		l.disk.full = errors.Is(err, raft.ErrDiskFull)
	}
	if err == nil {
		return l.conclude("", nil) // without the cost of a text
	}
	return l.conclude(fmt.Sprintf("save %d to", s.Seq), err)
}

// conclude ends a write. Each error but a full disk is final.
func (l *Log) conclude(doing string, err error) error {
	l.disk.publish()
	switch {
	case errors.Is(err, raft.ErrDiskFull):
		return fmt.Errorf("%s %s: %w", doing, l.db.Path(), err)
	case err != nil:
		err = readOnly(err)
		l.failed = fmt.Errorf("%s %s: %w: %w", doing, l.db.Path(), ErrFailed, err)
		return l.failed
	}
	return nil
}

func (l *Log) save(s *raft.Save) error {
	began := time.Now()
	if v := s.State.Vote; v != "" && !v.Valid() {
		return fmt.Errorf("%w: the vote %q is no ID", wire.ErrMalformed, v)
	}
	first, last, err := l.ends(s)
	if err != nil {
		return err
	}
	if len(s.Entries) == 0 && s.Snapshot == nil {
		s.State.Commit = min(s.State.Commit, last)
	}
	fresh, err := recordsOf(s.Entries)
	if err != nil {
		return err
	}
	if s.Snapshot != nil {
		if err := l.prepare(s.Snapshot); err != nil {
			return err
		}
	}
	kept := l.unsealed
	switch {
	case s.Reset:
		kept = nil
	case len(fresh) > 0:
		kept = before(kept, fresh[0].index)
	}
	l.payload = appendRecords(l.payload[:0], fresh)
	if s.Snapshot != nil || s.Founding != nil || !l.ring.holds(len(l.payload)) {
		err = l.sealSave(s, first, last, append(slices.Clip(kept), fresh...))
	} else {
		err = l.saveInRing(s, kept, fresh)
	}
	if err != nil {
		return err
	}
	l.first, l.last, l.state = first, last, s.State
	l.disk.mu.Lock()
	l.disk.stats.Saves++
	l.disk.stats.Saving += time.Since(began)
	l.disk.mu.Unlock()
	if s.Snapshot != nil {
		return l.sweepAll()
	}
	return nil
}

// saveInRing saves the hard state and the entries of fresh. The entries of kept
// stay in the ring.
func (l *Log) saveInRing(s *raft.Save, kept, fresh []record) error {
	d := l.disk
	if len(fresh) > 0 {
		if err := d.provide(pagesOf(kept) + pagesOf(fresh) + d.forEntries()); err != nil {
			d.short = true
			return err
		}
	}
	if err := l.ring.save(d, s.State, l.payload); err != nil {
		return err
	}
	if len(fresh) > 0 {
		l.unsealed = append(kept, fresh...)
	}
	return nil
}

// sealSave saves with a transaction.
func (l *Log) sealSave(s *raft.Save, first, last raft.Index, records []record) error {
	seal := sealing{state: s.State, first: first, last: last, records: records, snapshot: s.Snapshot, founding: s.Founding}
	if len(s.Entries) > 0 {
		seal.leave = l.disk.forEntries()
	}
	if err := l.seal(seal); err != nil || s.Founding == nil {
		return err
	}
	// If the meta page of this transaction is damaged, bbolt returns to the
	// transaction before. This sector then shows that a transaction is missing, so
	// Open does not forget the promise.
	return l.ring.save(l.disk, s.State, nil)
}

// ends returns the first and the last entry of the log after saving s. The error
// is ErrGap: the entries must be contiguous, and start within the stored entries
// or directly after them. A save may only drop entries that a snapshot replaces.
func (l *Log) ends(s *raft.Save) (first, last raft.Index, err error) {
	first, last = l.first, l.last
	if s.Reset {
		if s.Snapshot == nil {
			return 0, 0, fmt.Errorf("%w: the log is dropped without a snapshot in its place", ErrGap)
		}
		first, last = 1, s.Snapshot.Index
	}
	for i, e := range s.Entries {
		switch {
		case i > 0 && e.Index != s.Entries[i-1].Index+1:
			return 0, 0, fmt.Errorf("%w: entry %d after entry %d", ErrGap, e.Index, s.Entries[i-1].Index)
		case i == 0 && (e.Index < first || e.Index-1 > last):
			return 0, 0, fmt.Errorf("%w: entry %d, where %d to %d are stored", ErrGap, e.Index, first, last)
		}
	}
	if n := len(s.Entries); n > 0 {
		last = s.Entries[n-1].Index
		if s.Reset {
			first = s.Entries[0].Index
		}
	} else if s.Reset {
		first = last + 1
	}
	if s.Snapshot == nil {
		return first, last, nil
	}
	if s.First > s.Snapshot.Index+1 {
		return 0, 0, fmt.Errorf("%w: entry %d is the first that is needed, with a snapshot at %d", ErrGap, s.First, s.Snapshot.Index)
	}
	if i := s.Snapshot.Index; i > last { // the snapshot replaces the whole log
		return i + 1, i, nil
	}
	return max(first, s.First), last, nil
}

// Close waits for the current save, marks the end of the saved data, and closes
// the files. Saved data stays durable, even if Close returns an error. A second
// Close does nothing.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	if err := errors.Join(l.writeEndMarker(), l.detach(l.failed), filelock.Close(l.lock)); err != nil {
		return fmt.Errorf("close the log: %w", err)
	}
	return nil
}

// writeEndMarker writes the hard state once more, after the last save. Without this
// sector, two kinds of damage would stay undetected: a damaged last save would
// look like a save that a power cut interrupted, and a last save that was a
// transaction would be lost with its meta page. A later sector proves that the
// save was acknowledged.
func (l *Log) writeEndMarker() error {
	if l.failed != nil || l.disk.stats.Saves == 0 {
		return nil
	}
	if err := l.ring.save(l.disk, l.state, nil); err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	return nil
}
