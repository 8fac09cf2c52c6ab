package conffile

import (
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

const mountInfo = "/proc/self/mountinfo"

// mounted keeps the table of mounts until it changes. Each inspection looks at each mount of each container,
// and each container makes the table longer.
var mounted struct {
	sync.Mutex
	table mounts.Table // nil: it must be read
	// changes gets POLLPRI once after each change (proc_pid_mounts(5)). It is no os.File, because Go's own
	// poller would take the event.
	changes []unix.PollFd
}

// mountTable returns nil if the table cannot be read.
func mountTable() mounts.Table {
	mounted.Lock()
	defer mounted.Unlock()
	if mounted.changes == nil {
		if fd, err := unix.Open(mountInfo, unix.O_RDONLY|unix.O_CLOEXEC, 0); err == nil {
			mounted.changes = []unix.PollFd{{Fd: int32(fd), Events: unix.POLLPRI}}
		}
		mounted.table = nil
	} else if events, err := unix.Poll(mounted.changes, 0); events > 0 || err != nil {
		mounted.table = nil
	}
	if mounted.table == nil {
		text, err := os.ReadFile(mountInfo)
		if err != nil {
			return nil
		}
		mounted.table = slices.Clip(mounts.Parse(string(text))) // callers append to it
	}
	return mounted.table
}
