package sqlite

import (
	"errors"
	"io"
	"maps"
	"slices"
)

// Snapshot is the database as of one commit. The program can read and commit. While the Group takes locks, it
// cannot checkpoint; otherwise a checkpoint voids the Snapshot.
type Snapshot struct{ f *Follower }

// Snapshot returns the last commit. Until its Release, the other methods of the Follower wait.
func (f *Follower) Snapshot() (Snapshot, error) {
	f.mu.Lock()
	if err := f.pin(); err != nil {
		f.mu.Unlock()
		return Snapshot{}, err
	}
	return Snapshot{f}, nil
}

// Release ends the Snapshot. After ErrBusy, what was read from it is only as good as the result of
// Follower.ReadAt. After any other error it is void.
func (s Snapshot) Release() error {
	f := s.f
	defer f.mu.Unlock()
	if err := f.check(); err != nil {
		return err
	}
	intact := s.isIntact()
	if err := unlessBusy(f.changeLocks()); err != nil {
		return err
	}
	if !intact {
		return ErrBusy
	}
	return nil
}

// isIntact reports whether all that the Snapshot reads is still in its place. The lock comes first: it shows a
// write that has no event yet.
func (s Snapshot) isIntact() bool {
	f := s.f
	if f.isBackfilling() {
		return false
	}
	now := f.writes()
	return !now.untraced && now.database == f.rest.written && stampOf(f.db) == f.rest.stamp
}

// Newest reports whether the program has committed nothing since.
func (s Snapshot) Newest() bool {
	h, ok := s.f.header()
	return ok && h.commit == s.f.head.commit
}

// Size returns the size of the database.
func (s Snapshot) Size() int64 {
	if s.f.head.frames == 0 {
		return s.f.rest.size
	}
	return int64(s.f.head.pages) * s.f.pageSize
}

// TakeChanges returns the pages that have changed since the last call, in order. They count from 0.
func (s Snapshot) TakeChanges() (pages []uint32, pageSize int64) {
	pages = slices.Sorted(maps.Keys(s.f.changed))
	s.f.changed = map[uint32]bool{}
	return pages, s.f.pageSize
}

// ReadAt reads what the database file would have after a checkpoint. Zeros follow its end.
func (s Snapshot) ReadAt(b []byte, at int64) (int, error) {
	f := s.f
	if f.err != nil {
		return 0, f.err
	}
	n, err := f.db.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	clear(b[n:])
	for rest := b; len(rest) > 0 && len(f.frames) > 0; {
		within := at % f.pageSize
		part := rest[:min(int64(len(rest)), f.pageSize-within)]
		if frame, ok := f.frames[uint32(at/f.pageSize)]; ok {
			if err := f.readFrame(part, frame, within); err != nil {
				return 0, err
			}
		}
		rest = rest[len(part):]
		at += int64(len(part))
	}
	return len(b), nil
}

// readFrame reads a part of the page in a frame.
func (f *Follower) readFrame(b []byte, frame uint32, within int64) error {
	_, err := f.wal.ReadAt(b, f.head.frameOffset(frame)+frameHeaderBytes+within)
	if errors.Is(err, io.EOF) {
		return ErrBusy // a reset has truncated the WAL, and the next look will tell at what cost
	}
	return err
}
