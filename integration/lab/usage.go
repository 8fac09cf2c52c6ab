package lab

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPU returns the processor time of a running process, without that of its children. It is finer than the
// ticks in /proc.
func CPU(pid int) (time.Duration, error) {
	const scheduler = 2 // CPUCLOCK_SCHED, as in clock_getcpuclockid(3)
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduler), &used); err != nil {
		return 0, fmt.Errorf("read the CPU clock of process %d: %w", pid, err)
	}
	return time.Duration(used.Nano()), nil
}

// CPU returns the processor time of the process, which must be running.
func (p *Process) CPU() time.Duration {
	p.t.Helper()
	used, err := CPU(p.PID())
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
	return used
}

// PeakMemory returns the largest resident size that the running process has had, in bytes.
func (p *Process) PeakMemory() int64 { p.t.Helper(); return p.number("status", "VmHWM") << 10 }

// BytesRead returns what the running process has got from read calls, also from the page cache and from sockets.
func (p *Process) BytesRead() int64 { p.t.Helper(); return p.number("io", "rchar") }

// BytesWritten is BytesRead for write calls.
func (p *Process) BytesWritten() int64 { p.t.Helper(); return p.number("io", "wchar") }

func (p *Process) number(file, name string) int64 {
	p.t.Helper()
	values := Numbers(p.t, fmt.Sprintf("/proc/%d/%s", p.PID(), file))[name]
	if len(values) == 0 {
		p.t.Fatalf("%s has no %s, so it has ended", p.name, name)
	}
	return values[0]
}
