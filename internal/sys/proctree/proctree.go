// Package proctree finds and kills the descendants of a process.
package proctree

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// The pause between two searches for living descendants. It doubles, because a process that
// waits for a slow card may take long to end.
const (
	firstKillPause = 2 * time.Millisecond
	maxKillPause   = 256 * time.Millisecond
)

// AdoptOrphans makes this process the parent of all descendants whose parent ends.
func AdoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) } // Linux has it since 3.4

// KillDescendants kills all descendants of this process, and returns when they have ended. It
// also finds processes that left the process group. A process that forks while it is killed may
// leave a child, so the search is repeated.
//
// A process that hangs in a system call ends only when the call returns. KillDescendants does not
// wait for such a process after the end of ctx.
func KillDescendants(ctx context.Context) {
	for pause := firstKillPause; ; {
		for _, pid := range Descendants(os.Getpid()) {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
		switch pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil); {
		case errors.Is(err, unix.ECHILD):
			return
		case pid == 0:
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
			pause = min(2*pause, maxKillPause)
		}
	}
}

// Descendants returns the descendants of a process.
func Descendants(of int) []int {
	children := allChildren()
	found := slices.Clone(children[of])
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found
}

// Children returns the children of a process.
func Children(of int) []int { return allChildren()[of] }

// allChildren returns the children of all processes. It reads the parent of every process. The
// kernel also has lists of children, but only with CONFIG_PROC_CHILDREN, which OpenWrt leaves out.
func allChildren() map[int][]int {
	children := map[int][]int{}
	processes, err := os.ReadDir("/proc")
	if err != nil {
		return children
	}
	for _, process := range processes {
		pid, err := strconv.Atoi(process.Name())
		if err != nil {
			continue
		}
		if parent, ok := parentOf(pid); ok {
			children[parent] = append(children[parent], pid)
		}
	}
	return children
}

// parentOf reads the parent of a process (proc_pid_stat(5)). It reports false if the process has
// ended.
func parentOf(pid int) (parent int, ok bool) {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return 0, false
	}
	// The name of the program comes before the state. It may contain spaces and parentheses.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 2 {
		return 0, false
	}
	parent, err = strconv.Atoi(string(fields[1]))
	return parent, err == nil
}

// DescendantsOfChild is Descendants for a process that may have ended, and whose number may be reused.
func DescendantsOfChild(parent, child int) []int {
	if found, ok := parentOf(child); !ok || found != parent {
		return nil
	}
	return Descendants(child)
}
