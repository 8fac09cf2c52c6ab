package sqlite

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// AllUseWAL reports whether each other process that has a database open is known to have opened its WAL as often. A
// connection does that at its first query. Only root can look at all processes.
func AllUseWAL(db, wal fs.FileInfo) bool {
	processes, err := filepath.Glob("/proc/[0-9]*")
	if err != nil || os.Geteuid() != 0 {
		return false
	}
	var seen bool
	for _, process := range processes {
		if filepath.Base(process) == strconv.Itoa(os.Getpid()) {
			continue
		}
		connections := countOpen(process, wal)
		if countOpen(process, db) > connections {
			return false
		}
		seen = seen || connections > 0
	}
	return seen
}

// countOpen compares the names first, because stat(2) may hang on another file system.
func countOpen(process string, file fs.FileInfo) (count int) {
	descriptors, _ := os.ReadDir(process + "/fd") // the process may have ended
	for _, descriptor := range descriptors {
		link := filepath.Join(process, "fd", descriptor.Name())
		if target, _ := os.Readlink(link); filepath.Base(target) != file.Name() {
			continue
		}
		if info, err := os.Stat(link); err == nil && os.SameFile(info, file) {
			count++
		}
	}
	return count
}
