package lab

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// blkio is the root group of cgroup v1. Its limits also hold for the kernel's writeback.
const blkio = cgroupRoot + "/blkio/blkio.throttle."

// Throttle limits the reads of the card, and its writes, to this rate each; 0 ends the limit. The limit
// outlasts a power cut. With cgroup v2 it holds for each top-level group that exists at the time.
func (c *Card) Throttle(bytesPerSecond int) {
	c.t.Helper()
	c.rate = bytesPerSecond
	if !c.setRate(c.rate) {
		testenv.Skip(c.t, "no cgroup controller can throttle a disk")
	}
}

// setRate reports whether a controller exists.
func (c *Card) setRate(rate int) bool {
	c.t.Helper()
	var loop unix.Stat_t
	if err := unix.Stat(c.loop, &loop); err != nil {
		c.t.Fatalf("look up %s: %v", c.loop, err)
	}
	limit := fmt.Sprint(rate)
	files, _ := filepath.Glob(blkio + "*_bps_device") // the patterns are valid
	if len(files) == 0 {
		files, _ = filepath.Glob(cgroupRoot + "/*/io.max")
		if rate == 0 {
			limit = "max"
		}
		limit = fmt.Sprintf("rbps=%s wbps=%[1]s", limit)
	}
	rule := fmt.Sprintf("%d:%d %s", unix.Major(uint64(loop.Rdev)), unix.Minor(uint64(loop.Rdev)), limit)
	for _, file := range files {
		if err := os.WriteFile(file, []byte(rule), 0); err != nil && rate > 0 {
			c.t.Fatalf("throttle %s: %v", c.loop, err)
		}
	}
	return len(files) > 0
}

// DropCache flushes the card, and removes the content of its files from the page cache.
func (c *Card) DropCache() {
	c.t.Helper()
	c.run("sync", "--file-system", c.Dir)
	_ = filepath.WalkDir(c.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil // programs may remove files meanwhile
		}
		if fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NOATIME|unix.O_CLOEXEC, 0); err == nil {
			_ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) // fails only for a pipe
			unix.Close(fd)
		}
		return nil
	})
}
