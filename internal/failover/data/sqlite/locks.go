package sqlite

import (
	"os"

	"golang.org/x/sys/unix"
)

// The bytes that SQLite locks.
const (
	writeLock      = 120        // in -shm
	checkpointLock = 121        // in -shm
	readLock0      = 123        // in -shm; exclusive during a backfill. The read locks 1 to 4 follow.
	inUseLock      = 128        // in -shm; every connection shares it
	sharedLock     = 0x40000002 // in the database; exclusive while a connection ignores the locks in -shm
)

// asideFrames is the size of a WAL from which a Follower stands aside. A program with smaller checkpoints could
// make a second one before the Follower is back.
const asideFrames = 100

// hold is the step of the program that a Follower holds up between two looks.
type hold int

const (
	holdNothing  hold = iota
	holdBackfill      // by read lock 0
	holdReset         // by another read lock
)

// holdFor returns the step after the program's next one.
//
// A busy program resets its WAL microseconds after a checkpoint, which is too soon for a change of locks. If it
// cannot, it makes a checkpoint after each commit. So the Follower stands aside during a checkpoint of all frames,
// if it has read them.
func holdFor(h header, seen observation, backfilling bool) hold {
	switch {
	case h.backfilled == h.frames:
		return holdBackfill
	case backfilling && h.attempted == h.frames && h.frames >= asideFrames && seen.complete:
		return holdNothing
	}
	return holdReset
}

// readLocks are the read locks that a Follower shares. They belong to the open file, so the other files of
// this process do not affect them. No method waits.
type readLocks struct {
	shm      *os.File
	backfill bool // read lock 0 is held
	reset    int  // the other read lock that is held, or 0
}

func (l *readLocks) holdBackfill() bool {
	l.backfill = l.backfill || l.set(0, unix.F_RDLCK)
	return l.backfill
}

// holdReset takes the lock with the highest mark, because a checkpoint stops at the mark of a held lock. An unused
// mark is the highest.
func (l *readLocks) holdReset(marks [readMarks]uint32) bool {
	best := readMarks - 1
	for lock := best - 1; lock > 0; lock-- {
		if marks[lock] > marks[best] {
			best = lock
		}
	}
	if best != l.reset && l.set(best, unix.F_RDLCK) {
		l.allowReset()
		l.reset = best
	}
	return l.reset != 0
}

func (l *readLocks) allowBackfill() {
	if l.backfill {
		l.set(0, unix.F_UNLCK)
		l.backfill = false
	}
}

func (l *readLocks) allowReset() {
	if l.reset != 0 {
		l.set(l.reset, unix.F_UNLCK)
		l.reset = 0
	}
}

func (l *readLocks) release() {
	l.allowBackfill()
	l.allowReset()
}

func (l *readLocks) set(lock int, kind int16) bool {
	return unix.FcntlFlock(l.shm.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: readLock0 + int64(lock), Len: 1}) == nil
}

// DatabaseInUse reports whether a connection has a database open in WAL mode, or is within a transaction.
func DatabaseInUse(db *os.File) bool { return lockOfOthers(db, sharedLock) != unix.F_UNLCK }

// IndexInUse reports whether a connection has the index of a WAL open.
func IndexInUse(shm *os.File) bool { return lockOfOthers(shm, inUseLock) != unix.F_UNLCK }

// isExclusive reports whether another process has a byte for itself.
func isExclusive(f *os.File, at int64) bool { return lockOfOthers(f, at) == unix.F_WRLCK }

func lockOfOthers(f *os.File, at int64) (kind int16) {
	l := unix.Flock_t{Type: unix.F_WRLCK, Start: at, Len: 1}
	if unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &l) != nil {
		return unix.F_UNLCK
	}
	return l.Type
}

type stamp struct {
	exists   bool
	size     int64
	modified unix.Timespec
}

func stampOf(f *os.File) stamp {
	var st unix.Stat_t
	err := unix.Fstat(int(f.Fd()), &st)
	return stamp{err == nil && st.Nlink > 0, st.Size, st.Mtim}
}
