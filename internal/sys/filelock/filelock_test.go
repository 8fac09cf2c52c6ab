package filelock

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func TestCloseUnlocksAFileThatAChildShares(t *testing.T) {
	dir := t.TempDir()
	errHeld := errors.New("held")
	lock := func(want error) *os.File {
		t.Helper()
		f, err := os.Open(dir)
		if err == nil {
			err = Try(f, errHeld)
		}
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
		return f
	}
	first := lock(nil)
	inherited, err := syscall.Dup(int(first.Fd())) // as a fork does
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)

	// A process that was refused must not end the lock of another one.
	for range 2 {
		if err := Close(lock(errHeld)); err != nil {
			t.Fatal(err)
		}
	}
	if err := Close(first); err != nil {
		t.Fatal(err)
	}
	if err := Close(lock(nil)); err != nil {
		t.Fatal(err)
	}
}
