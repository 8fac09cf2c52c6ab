// Package memory tells how much memory this process may use, and how much it holds.
package memory

import (
	"math"
	"os"
	"path"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Limit returns the memory of the device, or the lowest limit of the control groups around this process.
func Limit() uint64 {
	limit := uint64(math.MaxUint64)
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		limit = uint64(info.Totalram) * uint64(info.Unit)
	}
	self, err := procfs.Self()
	if err != nil {
		return limit
	}
	groups, _ := self.Cgroups() // a kernel may have none
	return min(limit, groupLimit("/sys/fs/cgroup", groups))
}

// Available returns the bytes that the page cache can have without swapping, within Limit. It is 0 if Linux does not tell.
func Available() uint64 {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	info, err := proc.Meminfo()
	if err != nil || info.MemAvailable == nil {
		return 0
	}
	return min(*info.MemAvailable<<10, Limit())
}

// groupLimit returns the lowest limit of these groups and of all above them: see cgroups(7).
func groupLimit(mount string, groups []procfs.Cgroup) uint64 {
	limit := uint64(math.MaxUint64)
	for _, group := range groups {
		root := mount
		name := "memory.max"
		if slices.Contains(group.Controllers, "memory") {
			root += "/memory"
			name = "memory.limit_in_bytes"
		} else if len(group.Controllers) > 0 {
			continue
		}
		for dir := path.Join(root, group.Path); strings.HasPrefix(dir, root); dir = path.Dir(dir) {
			text, _ := os.ReadFile(path.Join(dir, name)) // like "max", a missing file is no number
			if bytes, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
				limit = min(limit, bytes)
			}
		}
	}
	return limit
}

// Live returns the bytes that the last garbage collection has found in use.
func Live() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
