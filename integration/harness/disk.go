package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// SmallDisk mounts a file system of the given size as the data directory of an agent.
func (a *Agent) SmallDisk(bytes int) {
	a.T.Helper()
	a.Env = append(a.Env, allowVolatile)
	dir := filepath.Join(a.Dir, "data")
	if err := os.Mkdir(dir, 0o700); err != nil {
		a.T.Fatal(err)
	}
	if err := syscall.Mount("edgeraft-test", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=0700", bytes)); err != nil {
		a.T.Fatal(err)
	}
	a.T.Cleanup(func() {
		if a.Proc != nil {
			a.Proc.Kill()
		}
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			a.T.Error(err)
		}
	})
}

// FillDisk fills the file system of an agent. The returned function frees the space.
func (a *Agent) FillDisk() (empty func()) {
	a.T.Helper()
	path := filepath.Join(a.Dir, "data", "ballast")
	f, err := os.Create(path)
	if err != nil {
		a.T.Fatal(err)
	}
	defer f.Close()
	for size := 64 << 10; size >= 1; size /= 16 {
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			a.T.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(path); err != nil {
			a.T.Error(err)
		}
	}
}
