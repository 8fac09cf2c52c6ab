package replication

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

const (
	// maxSearches limits one look at a folder whose files keep going. The next event or capture goes on.
	maxSearches = 1000
	// witnessAt is the place of the watched file in the order of names. With the first one, a spool that is worked
	// off in that order would be listed anew for each file.
	witnessAt = 256
)

// Vacancies tells who has emptied a folder. A program may do that as part of its work, as with a spool, so only a folder
// that loses its last file while the program has no process counts. A script leaves just milliseconds to see that,
// so it watches one file of each folder, and finds the next when that goes. It is safe for concurrent use.
type Vacancies struct {
	layout tree.Layout
	runs   func() bool
	events *os.File // nil without inotify; only the calls of Between cause a look then

	mu      sync.Mutex
	folders []vacancy
}

// vacancy is what is known of one folder.
type vacancy struct {
	witness string // a file in it, or ""
	watches []int  // on the directories above it
	empty   bool
	emptied time.Time // the last time at which that happened without a process
}

// WatchVacancies watches until Close. runs reports whether the program has a process.
func WatchVacancies(layout tree.Layout, runs func() bool) *Vacancies {
	v := &Vacancies{layout: layout, runs: runs, folders: make([]vacancy, len(layout.Dirs))}
	if fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK); err == nil {
		v.events = os.NewFile(uintptr(fd), "inotify")
		go v.follow()
	}
	v.look()
	return v
}

// Close ends the watch.
func (v *Vacancies) Close() {
	_ = v.events.Close() // it was only read, and may be nil
}

func (v *Vacancies) follow() {
	buffer := make([]byte, 4096)
	for {
		if _, err := v.events.Read(buffer); err != nil {
			return
		}
		v.look()
	}
}

// Between returns the folders that were emptied without a process after an instant, and before the start of the
// program. A container that a person has made runs for a moment before its processes count as the program's.
func (v *Vacancies) Between(after time.Time, started func() time.Time) (dirs []string) {
	v.look()
	v.mu.Lock()
	folders := slices.Clone(v.folders)
	v.mu.Unlock()
	for i, f := range folders {
		if f.emptied.After(after) && f.emptied.Before(started()) {
			dirs = append(dirs, v.layout.Dirs[i])
		}
	}
	return dirs
}

func (v *Vacancies) look() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for i, dir := range v.layout.Dirs {
		f := &v.folders[i]
		wasEmpty := f.empty
		// The watch comes before the check, so that no removal falls between them.
		for search := 0; search < maxSearches && !v.watchWitness(dir, f); search++ {
			if f.witness, f.empty = v.findFile(dir); f.witness == "" {
				break
			}
		}
		if now := time.Now(); f.empty && !wasEmpty && !v.runs() {
			f.emptied = now
		}
	}
}

// watchWitness reports whether the witness is still there. It renews the watches, because a directory may be another
// one by now.
func (v *Vacancies) watchWitness(dir string, f *vacancy) bool {
	const removals = syscall.IN_DELETE | syscall.IN_MOVED_FROM | syscall.IN_MOVE_SELF | syscall.IN_ONLYDIR
	if conn, err := v.events.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { // it fails after Close
			var watches []int
			for above := filepath.Dir(f.witness); fspath.Within(above, dir); above = filepath.Dir(above) {
				if watch, err := syscall.InotifyAddWatch(int(fd), above, removals); err == nil {
					watches = append(watches, watch)
				}
			}
			for _, old := range f.watches {
				if !slices.Contains(watches, old) {
					_, _ = syscall.InotifyRmWatch(int(fd), uint32(old)) // it ends with its directory
				}
			}
			f.watches = watches
		})
	}
	info, err := os.Lstat(f.witness)
	return err == nil && !info.IsDir()
}

// findFile takes a missing folder for empty, but none that cannot be listed.
func (v *Vacancies) findFile(dir string) (file string, empty bool) {
	layout := v.layout
	layout.Dirs = []string{dir}
	folder, err := tree.Open(layout)
	if err != nil {
		return "", errors.Is(err, fs.ErrNotExist)
	}
	defer folder.Close()
	var files int
	err = folder.Walk(context.Background(), folder.Roots()[0], func(p string, e *tree.Entry) error {
		if e.Kind == tree.Dir {
			return nil
		}
		file = folder.Abs(p)
		if files++; files == witnessAt {
			return fs.SkipAll
		}
		return nil
	})
	return file, file == "" && err == nil
}
