// Package sqlite learns which pages of a live SQLite database in WAL mode change, and reads the database
// as of its last commit. It opens no connection, and writes to no file.
//
// A frame leaves the WAL in two steps: a checkpoint copies it to the database (the backfill), and a later
// writer resets the WAL. Read lock 0 prevents the backfill, and each other read lock prevents the reset.
// A Follower always shares one of the two, and reads the new frames whenever it changes over. So it sees
// every frame, and the program can still do both steps.
//
// It never locks the database file. The program's last connection could then not remove the WAL, and a
// program that closes its database and renames it would get a corrupt file. That last connection ignores
// the read locks, so the Follower detects its end, and gives up.
package sqlite

import (
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"
)

// The endings of the files beside a database.
const (
	WALSuffix     = "-wal"
	IndexSuffix   = "-shm"
	JournalSuffix = "-journal"
)

const (
	// lookEvery bounds the time for which a checkpoint waits for each of the two locks.
	lookEvery = 100 * time.Millisecond
	// lookSoon applies while a busy program tries to reset its WAL. That needs a look between a checkpoint
	// and the next write.
	lookSoon = 2 * time.Millisecond
	// pinTimeout limits the wait for the end of a checkpoint, and pinRetry is the pause within it.
	pinTimeout = 200 * time.Millisecond
	pinRetry   = 200 * time.Microsecond
	// maxGrowth is the growth of the WAL at which the Follower gets out of the way.
	maxGrowth = 64 << 20
)

// Errors of a Follower. All but ErrBusy are final, and the locks are released.
var (
	ErrBusy      = errors.New("a checkpoint is under way")
	ErrClosed    = errors.New("the database is not open in WAL mode")
	ErrOvergrown = errors.New("the WAL grows without a pause")
)

// Follower follows one database. It is safe for concurrent use.
type Follower struct {
	db, wal, shm *os.File
	stop, done   chan struct{}

	mu         sync.Mutex
	err        error
	noBackfill bool  // read lock 0 is held
	frozen     stamp // of the database, since then
	noReset    int   // the other read lock that is held, or 0
	head       header
	headStamp  stamp             // of the database, at head
	pageSize   int64             // 0 before the first frame
	inherited  uint32            // frames that the WAL had before the Follower came
	frames     map[uint32]uint32 // the newest frame of each page that the database file may lack
	changed    map[uint32]bool   // pages
}

// Follow takes over the three files of a database, also if it fails. The pages in the WAL count as changed.
func Follow(db, wal, shm *os.File) (*Follower, error) {
	f := &Follower{
		db: db, wal: wal, shm: shm, stop: make(chan struct{}), done: make(chan struct{}),
		frames: map[uint32]uint32{}, changed: map[uint32]bool{},
	}
	err := f.pin()
	if err == nil {
		f.inherited = f.head.frames
		err = f.unpin()
	}
	go f.run()
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close releases the locks and closes the files.
func (f *Follower) Close() {
	close(f.stop)
	<-f.done
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.fail(ErrClosed)
	_ = errors.Join(f.db.Close(), f.wal.Close(), f.shm.Close()) // they were only read
}

func (f *Follower) run() {
	defer close(f.done)
	var active time.Time
	for pause := lookEvery; ; {
		select {
		case <-f.stop:
			return
		case <-time.After(pause):
		}
		if f.look() {
			active = time.Now()
		}
		pause = lookEvery
		if time.Since(active) < lookEvery {
			pause = lookSoon
		}
	}
}

// look changes the locks if the program has moved on. It reports whether the program is checkpointing.
func (f *Follower) look() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if h, ok := f.header(); ok && h == f.head {
		return false
	}
	return f.pin() == nil && f.unpin() == nil && f.head.backfilled > 0
}

func (f *Follower) header() (header, bool) {
	var b [indexHeaderBytes]byte
	if _, err := f.shm.ReadAt(b[:], 0); err != nil {
		return header{}, false
	}
	return parseHeader(&b)
}

func (f *Follower) fail(err error) error {
	if f.err == nil {
		f.err = err
		f.lastLook()
		for lock := range readMarks {
			release(f.shm, lock)
		}
	}
	return f.err
}

// check fails if a connection may have ignored the locks.
func (f *Follower) check() error {
	if f.err != nil {
		return f.err
	}
	open := sharedByOthers(f.db, sharedLock) && sharedByOthers(f.shm, inUseLock)
	db := stampOf(f.db)
	if !open || !db.exists || !stampOf(f.wal).exists || !stampOf(f.shm).exists || (f.noBackfill && db != f.frozen) {
		return f.fail(ErrClosed)
	}
	return nil
}

// pin takes both locks, and reads the new frames.
func (f *Follower) pin() error {
	mayBeReset := f.noReset == 0
	for began := time.Now(); f.check() == nil; time.Sleep(pinRetry) {
		if h, ok := f.lockBoth(); ok {
			return f.advance(h, mayBeReset)
		}
		if time.Since(began) < pinTimeout {
			continue
		}
		if !f.noBackfill {
			return ErrBusy
		}
		return f.fail(ErrClosed) // a recovery of the index may be waiting for the locks
	}
	return f.err
}

func (f *Follower) lockBoth() (header, bool) {
	if !f.noBackfill {
		if !share(f.shm, 0) {
			return header{}, false
		}
		f.noBackfill = true
		f.frozen = stampOf(f.db)
	}
	h, ok := f.header()
	// A checkpoint stops at the mark of a held lock. An unused mark is the highest.
	best := readMarks - 1
	for lock := best - 1; lock > 0; lock-- {
		if h.marks[lock] > h.marks[best] {
			best = lock
		}
	}
	if !ok || !share(f.shm, best) {
		return h, false
	}
	if f.noReset != 0 && f.noReset != best {
		release(f.shm, f.noReset)
	}
	f.noReset = best
	return f.header()
}

func (f *Follower) advance(h header, mayBeReset bool) error {
	if f.isOverwritten(h) {
		return f.fail(ErrClosed)
	}
	first := f.head.frames
	if h.salt != f.head.salt || h.frames < first {
		if !mayBeReset {
			return f.fail(ErrClosed)
		}
		first = 0
		f.inherited = 0
	}
	if h.frames > 0 {
		if f.pageSize != 0 && f.pageSize != h.pageSize {
			return f.fail(ErrClosed)
		}
		f.pageSize = h.pageSize
	}
	complete := h.readFrames(f.wal, first, func(frame, page uint32) {
		f.frames[page] = frame
		f.changed[page] = true
	})
	if !complete {
		return f.fail(ErrClosed)
	}
	f.head = h
	f.headStamp = f.frozen
	return nil
}

// isOverwritten reports whether the database file has changed without a checkpoint, as by cp.
func (f *Follower) isOverwritten(h header) bool {
	return f.headStamp.exists && stampOf(f.db) != f.headStamp && h.salt == f.head.salt && h.backfilled <= f.head.backfilled
}

// unpin releases the lock that hinders the program's next step.
func (f *Follower) unpin() error {
	backfilled := f.head.backfilled == f.head.frames
	if backfilled {
		release(f.shm, f.noReset)
		f.noReset = 0
		f.frames = map[uint32]uint32{}
	}
	if err := f.check(); err != nil {
		return err
	}
	if !backfilled {
		release(f.shm, 0)
		f.noBackfill = false
	}
	if int64(f.head.frames-f.inherited)*f.pageSize > maxGrowth {
		return f.fail(ErrOvergrown)
	}
	return nil
}

// ReadAt reads the database without holding up a checkpoint. The result is right for each page that no
// later Snapshot lists as changed.
func (f *Follower) ReadAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return Snapshot{f}.ReadAt(b, at)
}

// Snapshot is the database as of one commit. The program can read and commit, but cannot checkpoint.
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

// Release ends the Snapshot. After an error, all that was read from it is void.
func (s Snapshot) Release() error {
	defer s.f.mu.Unlock()
	return s.f.unpin()
}

// Newest reports whether the program has committed nothing since.
func (s Snapshot) Newest() bool {
	h, ok := s.f.header()
	return ok && h.commit == s.f.head.commit
}

// Size returns the size of the database.
func (s Snapshot) Size() int64 {
	if s.f.head.frames == 0 {
		return s.f.frozen.size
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
			if _, err := f.wal.ReadAt(part, f.head.frameOffset(frame)+frameHeaderBytes+within); err != nil {
				return 0, f.fail(ErrClosed)
			}
		}
		rest = rest[len(part):]
		at += int64(len(part))
	}
	return len(b), nil
}
