package systemd

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// sampleEvery is the pause between two looks at all processes.
const sampleEvery = 50 * time.Millisecond

// Process is a process of the test machine.
type Process struct {
	name   string
	device int // 0 outside of the site
	seen   int // the number of looks at it; a young process may still exec
}

// ForbidOverlaps fails the test if processes with one of these names can run on two devices at once.
func (s *Site) ForbidOverlaps(names ...string) (stop func()) {
	var once sync.Once
	return s.WatchOverlaps(names, func(name string, devices []int) {
		once.Do(func() { s.T.Errorf("%s runs on the devices %v at once", name, devices) })
	})
}

// WatchOverlaps calls overlap for each sample with two copies of a program. It asks the kernel of the
// test machine, so it depends neither on edgeraft nor on the network. It also counts processes outside of
// edgeraft's slices.
func (s *Site) WatchOverlaps(names []string, overlap func(name string, devices []int)) (stop func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		known, found := map[int]Process{}, map[string]bool{}
		for {
			known = s.Processes(known)
			for _, name := range names {
				devices := DevicesWith(known, name)
				if len(devices) > 1 {
					devices = DevicesWith(withoutFenced(known, name), name)
				}
				if len(devices) > 1 {
					overlap(name, devices)
				}
				found[name] = found[name] || len(devices) == 1
			}
			select {
			case <-time.After(sampleEvery):
			case <-done:
				for _, name := range names {
					if !found[name] {
						s.T.Errorf("no process was ever called %s", name)
					}
				}
				return
			}
		}
	}()
	return sync.OnceFunc(func() {
		close(done)
		<-ended
	})
}

func (s *Site) Processes(before map[int]Process) map[int]Process {
	const young = 100
	all := map[int]Process{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		p := before[pid]
		if p.seen++; p.seen == 1 {
			groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
			for _, m := range s.Machines {
				if strings.Contains(string(groups), "/"+s.Net.Namespace(m.Number)+"/") {
					p.device = m.Number
				}
			}
		}
		if p.device != 0 && p.seen < young {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
			p.name = strings.TrimSpace(string(name))
		}
		all[pid] = p
	}
	return all
}

// DevicesWith returns the devices with a process of this name. Each was listed before the call, and lives
// during it, so they all lived at its start.
func DevicesWith(all map[int]Process, name string) (devices []int) {
	for pid, p := range all {
		if p.name != name || slices.Contains(devices, p.device) {
			continue
		}
		if _, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); err == nil { // fails for a zombie
			devices = append(devices, p.device)
		}
	}
	return devices
}

// withoutFenced returns those processes of a name that can still run an instruction.
func withoutFenced(all map[int]Process, name string) map[int]Process {
	unfenced := maps.Clone(all)
	maps.DeleteFunc(unfenced, func(pid int, p Process) bool { return p.name != name || isFrozen(pid) || isDying(pid) })
	return unfenced
}

func isFrozen(pid int) bool {
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	_, group, _ := strings.Cut(string(groups), "0::")
	for group = strings.TrimSpace(group); len(group) > 1; group = path.Dir(group) {
		for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
			if text, _ := os.ReadFile(root + group + "/cgroup.freeze"); string(text) == "1\n" {
				return true
			}
		}
	}
	return false
}

// isDying reports whether a process has got SIGKILL (proc_pid_stat(5)).
func isDying(pid int) bool {
	const flagsField, pendingField, exiting, signalled, sigkill = 6, 28, 0x4, 0x400, 1 << 8
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	flags, _ := strconv.Atoi(fields[flagsField])
	pending, _ := strconv.Atoi(fields[pendingField])
	return flags&(exiting|signalled) != 0 || pending&sigkill != 0
}
