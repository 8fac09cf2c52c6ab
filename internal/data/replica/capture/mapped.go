package capture

import (
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// listMappedEvery is the pause between two searches for mapped files while nothing else changes.
const listMappedEvery = 2 * time.Second

// mapped has the files that the program may write through mmap. Such a write causes no event, but the
// first one after a writeback changes the stamp.
type mapped struct {
	inodes   map[uint64]bool
	paths    []string
	listed   time.Time
	outdated bool // a path has got another inode
}

// checkMapped marks the mapped files whose stamps have changed.
func (s *scanner) checkMapped() {
	m := &s.mapped
	paths := m.paths
	if len(s.staged) > 0 || time.Since(m.listed) >= listMappedEvery {
		m.listed = time.Now()
		if inodes := mappable(s.program.Processes()); m.outdated || !maps.Equal(inodes, m.inodes) {
			m.inodes = inodes
			m.paths = s.pathsOf(inodes)
			m.outdated = false
			paths = append(paths, m.paths...)
		}
	}
	s.checkStamps(paths)
}

// mappable returns the inodes that processes have mapped for sharing, or have open so that they could. One
// of another file system only costs a needless look. Processes come and go, so errors are expected.
func mappable(pids []int) map[uint64]bool {
	inodes := map[uint64]bool{}
	for _, pid := range pids {
		dir := fmt.Sprint("/proc/", pid)
		files, _ := os.ReadDir(dir + "/fd")
		for _, file := range files {
			var st unix.Stat_t
			link := dir + "/fd/" + file.Name()
			writable := unix.Lstat(link, &st) == nil && st.Mode&unix.S_IWUSR != 0
			if writable && unix.Stat(link, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFREG {
				inodes[st.Ino] = true
			}
		}
		text, _ := os.ReadFile(dir + "/maps")
		for line := range strings.Lines(string(text)) {
			// The fields are address, permissions, offset, device, inode and path: proc_pid_maps(5).
			if fields := strings.Fields(line); len(fields) > 5 && strings.HasSuffix(fields[1], "s") {
				inode, _ := strconv.ParseUint(fields[4], 10, 64)
				inodes[inode] = true
			}
		}
	}
	return inodes
}
