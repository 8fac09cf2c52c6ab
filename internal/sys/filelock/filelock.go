// Package filelock keeps a second process out of a file or a directory, by flock(2).
package filelock

import (
	"errors"
	"os"
	"syscall"
)

// Try locks an open file without waiting. It returns ifHeld if the file is locked already.
func Try(f *os.File, ifHeld error) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ifHeld
	}
	return os.NewSyscallError("flock", err)
}

// Close unlocks a file, and closes it. Closing alone may leave it locked: a child process shares all open
// files from its fork until its exec.
func Close(f *os.File) error {
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // fails only for a closed file, which Close reports
	return f.Close()
}
