package proctree

import (
	"bytes"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// startField is the place of starttime among the fields of /proc/PID/stat that follow the name.
	// procfs cannot read that file for a large 64-bit process from a 32-bit program.
	startField = 19
	// startUnit is USER_HZ, which is the same on all architectures that Go supports.
	startUnit = 10 * time.Millisecond
)

// FirstStart returns when the oldest of some processes has started, up to 10 ms early. It returns the present time if
// none of them lives.
func FirstStart(pids []int) time.Time {
	var sinceBoot unix.Timespec
	first := time.Now()                                    // a delay before the next reading errs towards an early start
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &sinceBoot) // Linux has it since 2.6.39
	boot := first.Add(-time.Duration(sinceBoot.Nano()))
	for _, pid := range pids {
		stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat") // it may have ended
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) <= startField {
			continue
		}
		ticks, err := strconv.ParseInt(string(fields[startField]), 10, 64)
		if started := boot.Add(time.Duration(ticks) * startUnit); err == nil && started.Before(first) {
			first = started
		}
	}
	return first
}
