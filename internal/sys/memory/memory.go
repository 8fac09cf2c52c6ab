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

	"golang.org/x/sys/unix"
)

// Limit returns the memory of the device, or the lowest limit of the control groups around this process.
func Limit() uint64 {
	limit := uint64(math.MaxUint64)
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		limit = uint64(info.Totalram) * uint64(info.Unit)
	}
	groups, _ := os.ReadFile("/proc/self/cgroup") // a kernel may have none
	return min(limit, groupLimit("/sys/fs/cgroup", string(groups)))
}

// groupLimit takes the lines of /proc/PID/cgroup: see cgroups(7).
func groupLimit(mount, groups string) uint64 {
	limit := uint64(math.MaxUint64)
	for line := range strings.Lines(groups) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		root := mount
		name := "memory.max"
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			root += "/memory"
			name = "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(root, group); strings.HasPrefix(dir, root); dir = path.Dir(dir) {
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
