// Package sqlite learns which pages of a live SQLite database in WAL mode change, and reads the database
// as of its last commit. It opens no connection, and writes to no file.
//
// A frame leaves the WAL in two steps: a checkpoint copies it to the database (the backfill), and a later
// writer resets the WAL. A Follower must read each frame before the second step. It goes on after a reset only
// if the order of the writes to both files proves that it has (proof.go). Otherwise it ends, and nothing is
// known about the database from then on.
//
// Locks only give the Follower the time for that, and prove nothing: a connection in exclusive mode ignores them.
// Read lock 0 prevents the backfill, and each other read lock prevents the reset. The Follower shares the one
// that allows the program's next step, and each write wakes it to change over (locks.go).
//
// It never locks the database file. The program's last connection could then not remove the WAL, and a
// program that closes its database and renames it would get a corrupt file.
package sqlite

import (
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// The endings of the files beside a database.
const (
	WALSuffix     = "-wal"
	IndexSuffix   = "-shm"
	JournalSuffix = "-journal"
)

// IndexUnit is the step by which the index of a WAL grows.
const IndexUnit = 32 << 10

const (
	// lookEvery finds the changes of the index, which is mapped and so has no events.
	lookEvery = 100 * time.Millisecond
	// lookSoon is the least pause between two looks. It applies while a commit or a checkpoint is about to end.
	lookSoon = time.Millisecond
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
	ErrMissed    = errors.New("the database may have changed unseen")
	ErrOvergrown = errors.New("the WAL grows without a pause")
)

// Follower follows one database. It is safe for concurrent use.
type Follower struct {
	db, wal, shm *os.File
	group        *Group
	watch        *watch
	stop, done   chan struct{}

	mu        sync.Mutex
	err       error
	locks     readLocks
	begun     bool // head is valid
	head      header
	seen      observation       // of head
	rest      rest              // the last one that was seen
	resting   bool              // rest is that of head
	pageSize  int64             // 0 before the first frame
	inherited uint32            // frames that the WAL had before the Follower took locks
	frames    map[uint32]uint32 // the newest frame of each page that the database file may lack
	changed   map[uint32]bool   // pages
}

// Follow takes over the three files of a database, also if it fails. The pages in the WAL count as changed.
func (g *Group) Follow(db, wal, shm *os.File) (*Follower, error) {
	f := newFollower(db, wal, shm)
	f.group = g
	err := f.check() // a closed database costs no inotify instance
	if err != nil {
		f.closeFiles()
		return nil, err
	}
	if f.watch, err = g.add(db, wal); err != nil {
		f.closeFiles()
		return nil, err
	}
	go f.run()
	if err := f.begin(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func newFollower(db, wal, shm *os.File) *Follower {
	return &Follower{
		db: db, wal: wal, shm: shm, stop: make(chan struct{}), done: make(chan struct{}),
		locks: readLocks{shm: shm}, frames: map[uint32]uint32{}, changed: map[uint32]bool{},
	}
}

func (f *Follower) begin() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.pin(); err != nil {
		return err
	}
	return unlessBusy(f.changeLocks())
}

func unlessBusy(err error) error {
	if errors.Is(err, ErrBusy) {
		return nil
	}
	return err
}

// Close releases the locks and closes the files.
func (f *Follower) Close() {
	close(f.stop)
	<-f.done
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.fail(ErrClosed)
	f.group.remove(f.watch)
	f.closeFiles()
}

func (f *Follower) closeFiles() {
	_ = errors.Join(f.db.Close(), f.wal.Close(), f.shm.Close()) // they were only read
}

func (f *Follower) run() {
	defer close(f.done)
	var woken time.Time
	var busy bool
	for {
		pause := lookEvery
		if busy && time.Since(woken) < lookEvery {
			pause = 0
		}
		select {
		case <-f.stop:
			return
		case <-f.watch.changed:
			woken = time.Now()
		case <-time.After(pause):
			if !busy && f.isIdle() {
				continue
			}
		}
		busy = f.look()
		time.Sleep(lookSoon)
	}
}

func (f *Follower) isIdle() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return true
	}
	h, ok := f.header()
	return ok && h == f.head
}

// look reads the new frames, and changes the locks. It reports whether the program is within a step whose end
// causes no event.
func (f *Follower) look() (busy bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	busy = isExclusive(f.shm, writeLock) || isExclusive(f.shm, checkpointLock)
	err := f.advance()
	if err == nil {
		err = f.changeLocks()
	}
	return errors.Is(err, ErrBusy) || (err == nil && busy)
}

func (f *Follower) header() (header, bool) {
	var b [indexHeaderBytes]byte
	if _, err := f.shm.ReadAt(b[:], 0); err != nil {
		return header{}, false
	}
	return parseHeader(&b)
}

// awaitHeader outlasts a write to the header. It gives up in the end, because a recovery of the index may be
// waiting for the locks.
func (f *Follower) awaitHeader() (header, error) {
	for began := time.Now(); ; time.Sleep(pinRetry) {
		late := time.Since(began) >= pinTimeout
		if h, ok := f.header(); ok {
			return h, nil
		}
		if late {
			return header{}, f.fail(ErrClosed)
		}
	}
}

func (f *Follower) writes() writes { return f.group.writesOf(f.watch) }

func (f *Follower) isBackfilling() bool { return isExclusive(f.shm, readLock0) }

func (f *Follower) fail(err error) error {
	if f.err == nil {
		f.err = err
		f.locks.release()
	}
	return f.err
}

// check fails unless the index describes the database. A shared lock on the database file is not required:
// a process loses its own whenever it closes any descriptor of that file.
func (f *Follower) check() error {
	switch {
	case f.err != nil:
		return f.err
	case isExclusive(f.db, sharedLock) || lockOfOthers(f.shm, inUseLock) != unix.F_RDLCK:
		return f.fail(ErrClosed)
	case !stampOf(f.db).exists || !stampOf(f.wal).exists || !stampOf(f.shm).exists:
		return f.fail(ErrClosed)
	}
	return nil
}

// advance makes the last commit the head. The order of its reads matters, because the program goes on meanwhile.
func (f *Follower) advance() error {
	if err := f.check(); err != nil {
		return err
	}
	before := f.writes()
	file := stampOf(f.db)
	backfilling := f.isBackfilling()
	h, err := f.awaitHeader()
	if err != nil {
		return err
	}
	reset := h.salt != f.head.salt || h.frames < f.head.frames
	first := f.head.frames
	if reset {
		first = 0
	}
	frames, whole := h.readFrames(f.wal, first)
	after := f.writes()
	pending := h.hasNextFrame(f.wal)
	again, err := f.awaitHeader()
	if err != nil {
		return err
	}
	if again.salt != h.salt {
		return ErrBusy // a reset may have torn the frames
	}

	now := rest{stamp: file, written: before.database, salt: h.salt, backfilled: h.backfilled}
	switch {
	case !whole || after.untraced:
		return f.fail(ErrMissed)
	case reset && f.begun && !f.seen.provesReset(after):
		return f.fail(ErrMissed)
	case !backfilling && now.overwrites(f.rest):
		return f.fail(ErrMissed)
	case h.frames > 0 && f.pageSize != 0 && h.pageSize != f.pageSize:
		return f.fail(ErrMissed)
	}

	f.adopt(h, reset, frames)
	f.seen = observation{writes: before}
	if again.commit == h.commit {
		f.seen = observation{writes: after, complete: !pending && h.backfilled < h.frames}
	}
	f.resting = !backfilling && after.database == before.database && stampOf(f.db) == file
	if f.resting {
		f.rest = now
	}
	return nil
}

// adopt takes a header, and the newest frame of each page that it has changed.
func (f *Follower) adopt(h header, reset bool, frames map[uint32]uint32) {
	if reset {
		for page := range f.frames {
			f.changed[page] = true // ReadAt may have got another frame in its place
		}
		clear(f.frames)
		f.inherited = 0
	}
	for page, frame := range frames {
		f.frames[page] = frame
		f.changed[page] = true
	}
	if h.backfilled == h.frames {
		f.frames = map[uint32]uint32{} // a map never shrinks
	}
	if h.frames > 0 {
		f.pageSize = h.pageSize
	}
	if !f.begun || !f.group.locking.Load() {
		f.inherited = h.frames
	}
	f.head = h
	f.begun = true
}

// changeLocks keeps only the lock that allows the program's next step. ErrBusy asks for another look.
func (f *Follower) changeLocks() error {
	if !f.group.locking.Load() {
		f.locks.release()
		return nil
	}
	if int64(f.head.frames-f.inherited)*f.pageSize > maxGrowth {
		return f.fail(ErrOvergrown)
	}
	if f.head.backfilled == f.head.frames && !f.locks.backfill {
		if !f.locks.holdBackfill() {
			return ErrBusy
		}
		if err := f.advance(); err != nil { // another checkpoint may have come before the lock
			return err
		}
	}
	switch holdFor(f.head, f.seen, f.isBackfilling()) {
	case holdNothing:
		f.locks.release()
	case holdBackfill:
		f.locks.allowReset()
	case holdReset:
		if !f.locks.holdReset(f.head.marks) {
			return ErrBusy
		}
		f.locks.allowBackfill()
	}
	return nil
}

// pin advances to a head between two checkpoints. With locks, the next one cannot begin.
func (f *Follower) pin() error {
	for began := time.Now(); time.Since(began) < pinTimeout; time.Sleep(pinRetry) {
		if err := f.tryPin(); !errors.Is(err, ErrBusy) {
			return err
		}
	}
	f.watch.changed.Wake() // for a look that changes the locks
	return ErrBusy
}

func (f *Follower) tryPin() error {
	locked := f.group.locking.Load() && f.locks.holdBackfill()
	if err := f.advance(); err != nil {
		return err
	}
	if f.resting && (locked || !f.group.locking.Load()) {
		return nil
	}
	if err := f.changeLocks(); err != nil {
		return err
	}
	return ErrBusy
}

// ReadAt reads the database without holding up a checkpoint. The result is right for each page that no
// later Snapshot lists as changed.
func (f *Follower) ReadAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := Snapshot{f}.ReadAt(b, at)
	if !errors.Is(err, ErrBusy) {
		return n, err
	}
	if err := f.advance(); err != nil { // or a long read would have to start over
		return 0, err
	}
	return Snapshot{f}.ReadAt(b, at)
}
