package fence

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

// freezesFile exists while the end of the lease freezes the slice, in place of the kill.
func (g Gate) freezesFile() string { return filepath.Join(string(g), "freezes") }

// SetFreezing chooses between freeze and kill for the present lease.
func (g Gate) SetFreezing(on bool) error {
	if on {
		return replace(g.freezesFile(), "")
	}
	return errors.Join(remove(g.freezesFile()), g.DropSurvivor())
}

// freezesAt reports whether a slice whose lease has ended is to be frozen at a time.
func (g Gate) freezesAt(now raft.Time) bool {
	_, err := os.Stat(g.freezesFile())
	deadline := g.Deadline()
	return err == nil && deadline != 0 && now < deadline+lease.MaxPause
}

// CheckFreeze returns the reason why this kernel cannot freeze the slice.
func (s Slice) CheckFreeze() error {
	if _, err := os.Stat(s.file("cgroup.freeze")); err != nil {
		return errors.New("a pause needs Linux 5.2 with cgroup v2")
	}
	return nil
}

// CheckKernelFreezes is CheckFreeze for a service that has no slice yet.
func CheckKernelFreezes(root failover.Root) (err error) {
	for _, hierarchy := range hierarchies {
		if err = Slice(filepath.Join(root.Path(hierarchy), "system.slice")).CheckFreeze(); err == nil {
			break
		}
	}
	return err
}

// Frozen reports whether the slice is frozen, or about to be.
func (s Slice) Frozen() bool {
	text, _ := os.ReadFile(s.file("cgroup.freeze")) // a kernel without the file freezes nothing
	return len(text) > 0 && text[0] == '1'
}

// Unblock kills the processes that systemd is starting in a frozen slice, as for ExecReload=. Since version 255
// it waits for their exec, and does nothing else until then.
func (s Slice) Unblock() {
	manager := executable(1)
	starting := slices.DeleteFunc(s.Processes(), func(pid int) bool { return executable(pid) != manager })
	if manager == "" || len(starting) == 0 {
		return
	}
	for _, pid := range proctree.Children(1) { // the systemd of a container has another parent
		if slices.Contains(starting, pid) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
}

func executable(pid int) string {
	path, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/exe") // it may have ended
	return path
}
