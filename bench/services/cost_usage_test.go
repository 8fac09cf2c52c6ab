package services

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
)

// usage is what a machine has used so far.
type usage struct {
	at        time.Time
	device    time.Duration // processor time of all processes
	units     time.Duration // of edgeraft's units, with the commands that they have run
	processes int
	kinds     map[string]processUsage // of edgeraft's processes, by their command
}

type processUsage struct {
	cpu               time.Duration
	wakeups           int64 // voluntary context switches of all threads
	private, resident int64 // KiB
}

// usage reads from outside, so that the reading does not count.
func usageOf(m *systemd.Machine) usage {
	m.T.Helper()
	u := usage{at: time.Now(), kinds: map[string]processUsage{}}
	groups := fmt.Sprintf("/proc/%d/root/sys/fs/cgroup/", m.PID)
	u.device = groupTime(m, groups+"cpu.stat")
	for _, units := range []string{"edgeraft.service", "edgeraft-lock-*", "*/edgeraft-service@*"} {
		u.units += groupTime(m, groups+"system.slice/"+units+"/cpu.stat")
	}
	for _, pid := range descendants(m.PID) {
		u.processes++
		kind := commandOf(pid)
		if kind == "" {
			continue
		}
		sum := u.kinds[kind]
		cpu, _ := lab.CPU(pid) // it may have ended
		sum.cpu += cpu
		sum.wakeups += sumOf(fmt.Sprintf("/proc/%d/task/*/status", pid), "voluntary_ctxt_switches:")
		sum.private += sumOf(fmt.Sprintf("/proc/%d/status", pid), "RssAnon:")
		sum.resident += sumOf(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:")
		u.kinds[kind] = sum
	}
	return u
}

func groupTime(m *systemd.Machine, pattern string) time.Duration {
	return time.Duration(sumOf(pattern, "usage_usec")) * time.Microsecond
}

// since describes the rates after an earlier reading, and the present memory.
func (u usage) since(before usage) string {
	seconds := u.at.Sub(before.at).Seconds()
	perSecond := func(d time.Duration) float64 { return d.Seconds() * 1e3 / seconds }
	var wakeups, private float64
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(u.kinds)) {
		now := u.kinds[kind]
		woken := float64(now.wakeups-before.kinds[kind].wakeups) / seconds
		wakeups += woken
		private += float64(now.private) / 1024
		kinds = append(kinds, fmt.Sprintf("%s %.1f, %.0f, %.1f", kind, perSecond(now.cpu-before.kinds[kind].cpu), woken, float64(now.private)/1024))
	}
	return fmt.Sprintf("%.1f ms of CPU and %.0f wake-ups a second, %.1f MiB private (%s); the agent has %.1f MiB resident; the whole device takes %.1f ms with %d processes",
		perSecond(u.units-before.units), wakeups, private, strings.Join(kinds, "; "), float64(u.kinds["run"].resident)/1024, perSecond(u.device-before.device), u.processes)
}

// commandOf returns the command of one of edgeraft's processes, and "" for any other process.
func commandOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
	switch args := strings.Split(string(text), "\x00"); {
	case args[0] == "edgeraft-lock-guard":
		return "lock-guard"
	case len(args) > 1 && strings.HasSuffix(args[0], "edgeraft"):
		return args[1]
	}
	return ""
}

// sumOf adds up the numbers after a label in all files that match a pattern.
func sumOf(pattern, label string) (sum int64) {
	files, _ := filepath.Glob(pattern) // the patterns are valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // its process may have ended
		for line := range strings.Lines(string(text)) {
			if fields := strings.Fields(line); len(fields) > 1 && fields[0] == label {
				number, _ := strconv.ParseInt(fields[1], 10, 64)
				sum += number
			}
		}
	}
	return sum
}

// descendants returns the IDs that the test machine has for all processes below one.
func descendants(pid int) (all []int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // it may have ended
	for _, thread := range threads {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name()))
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil {
				all = append(append(all, child), descendants(child)...)
			}
		}
	}
	return all
}
