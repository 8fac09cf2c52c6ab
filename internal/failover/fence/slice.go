package fence

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// hierarchies has the places of systemd's control groups: cgroup v2, the hybrid layout, and cgroup v1.
var hierarchies = []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"}

// The pause between two attempts to empty a slice doubles from firstKillPause to maxKillPause.
const (
	firstKillPause = 2 * time.Millisecond
	maxKillPause   = 250 * time.Millisecond
)

// Slice is the folder of a service's control group. Its methods also apply to the groups of Annex.
type Slice string

// SliceOf finds the control group of a service. It exists while the supervisor's unit is active.
func SliceOf(name string) (Slice, error) {
	for _, root := range hierarchies {
		dir := filepath.Join(root, "edgeraft.slice", failover.Slice(name))
		if _, err := os.Stat(dir); err == nil {
			return Slice(dir), nil
		}
	}
	return "", fmt.Errorf("find the control group of %s: %w", failover.Slice(name), fs.ErrNotExist)
}

// CheckPacketGates has the result of silence.CheckGate for each slice on this device, by the name of its unit.
func CheckPacketGates() map[string]error {
	gates := map[string]error{}
	for _, root := range slices.Backward(hierarchies) { // the first one counts, as in SliceOf
		dirs, _ := filepath.Glob(filepath.Join(root, "edgeraft.slice", "*.slice")) // the pattern is valid
		for _, dir := range dirs {
			gates[filepath.Base(dir)] = silence.CheckGate(dir)
		}
	}
	return gates
}

func (s Slice) file(name string) string { return filepath.Join(string(s), name) }

func (s Slice) write(name, value string) error {
	f, err := os.OpenFile(s.file(name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// Processes returns the IDs of all processes in the slice.
func (s Slice) Processes() []int {
	pids := appendProcesses(nil, string(s))
	for _, group := range s.Annexed() {
		pids = appendProcesses(pids, string(group))
	}
	return pids
}

// appendProcesses adds the processes of a group and of the groups below it. Groups come and go meanwhile, so
// errors are expected.
func appendProcesses(pids []int, group string) []int {
	text, _ := os.ReadFile(filepath.Join(group, "cgroup.procs"))
	for word := range strings.FieldsSeq(string(text)) {
		if pid, err := strconv.Atoi(word); err == nil && pid > 0 { // 0: of another PID namespace
			pids = append(pids, pid)
		}
	}
	// A group has up to a hundred files, and the capture of --data asks often. A directory with two links
	// has no directory in it.
	var info syscall.Stat_t
	if syscall.Stat(group, &info) == nil && info.Nlink == 2 {
		return pids
	}
	entries, _ := os.ReadDir(group)
	for _, entry := range entries {
		if entry.IsDir() {
			pids = appendProcesses(pids, filepath.Join(group, entry.Name()))
		}
	}
	return pids
}

// Empty reports whether the slice has no process.
func (s Slice) Empty() bool {
	return s.unpopulated() && !slices.ContainsFunc(s.Annexed(), func(group Slice) bool { return !group.unpopulated() })
}

func (s Slice) unpopulated() bool {
	if events, err := s.readEvents(); err == nil {
		return strings.Contains(events, "populated 0")
	}
	return len(appendProcesses(nil, string(s))) == 0
}

// readEvents returns the two lines of cgroup.events. It is called every second, and os.ReadFile would need three
// times as many system calls.
func (s Slice) readEvents() (string, error) {
	fd, err := syscall.Open(s.file("cgroup.events"), syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	defer syscall.Close(fd)
	var text [64]byte
	n, err := syscall.Read(fd, text[:])
	return string(text[:max(n, 0)]), err
}

// Kill sends SIGKILL to all processes, and resets their connections. Without cgroup.kill (Linux 5.14, cgroup
// v2) it may miss a process that is being forked.
func (s Slice) Kill() {
	if s.Empty() {
		return
	}
	_ = silence.ResetAtClose(s.Processes, silence.BeforeKill) // doctor tells where this cannot work
	if s.write("cgroup.kill", "1") == nil {
		_ = s.writeAnnexed("cgroup.kill", "1") // Clear repeats it
		return
	}
	for _, pid := range s.Processes() {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
	}
}

// Clear kills processes until none is left, or ctx ends.
func (s Slice) Clear(ctx context.Context) error {
	for pause := firstKillPause; !s.Empty(); pause = min(2*pause, maxKillPause) {
		s.Kill()
		if !clock.Sleep(ctx, pause) {
			return fmt.Errorf("the processes %v survive SIGKILL", s.Processes())
		}
	}
	return nil
}

// Freeze stops or continues all processes of the slice, also those that enter it later. systemd must not
// start a unit in a frozen slice: it waits for the exec of its child, and would hang.
func (s Slice) Freeze(frozen bool) error {
	if frozen {
		return errors.Join(s.write("cgroup.freeze", "1"), s.writeAnnexed("cgroup.freeze", "1"))
	}
	// The slice goes last, because Frozen reads it.
	annexed := s.writeAnnexed("cgroup.freeze", "0")
	if err := s.write("cgroup.freeze", "0"); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, annexed)
	}
	return annexed
}
