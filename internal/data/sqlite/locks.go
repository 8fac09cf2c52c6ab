package sqlite

import (
	"os"

	"golang.org/x/sys/unix"
)

// The bytes that SQLite locks.
const (
	readLock0  = 123        // in -shm; the read locks 1 to 4 follow
	inUseLock  = 128        // in -shm; every connection shares it
	sharedLock = 0x40000002 // in the database; exclusive while a connection ignores the locks in -shm
)

// share takes a read lock without waiting. The lock belongs to the open file, so that the other files of
// this process do not affect it.
func share(shm *os.File, lock int) bool { return setLock(shm, lock, unix.F_RDLCK) }

func release(shm *os.File, lock int) { setLock(shm, lock, unix.F_UNLCK) }

func setLock(shm *os.File, lock int, kind int16) bool {
	return unix.FcntlFlock(shm.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: readLock0 + int64(lock), Len: 1}) == nil
}

// sharedByOthers reports whether another process has a shared lock on a byte.
func sharedByOthers(f *os.File, at int64) bool { return lockOfOthers(f, at) == unix.F_RDLCK }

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
