package supervisor

import (
	"context"
	"runtime"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/tick"
)

const (
	// gcPercent keeps the heap small. A device may have a hundred supervisors, and each is mostly idle.
	gcPercent = 25
	// maxProcessors is the most threads that may run Go code at a time.
	maxProcessors = 2
	// A supervisor is busy if it has used busyCPU within adaptEvery.
	adaptEvery = 2 * time.Second
	busyCPU    = 50 * time.Millisecond
)

// processors returns the number of threads that may run Go code. With two, each wake-up also wakes the other
// thread, which is a quarter of the cost of an idle standby. A holder keeps two, so that its renewals go on
// while one thread waits for a page from a slow card.
func processors(holds bool, used time.Duration) int {
	if holds || used >= busyCPU {
		return min(runtime.NumCPU(), maxProcessors)
	}
	return 1
}

// adaptProcessors follows the role and the load of this supervisor until ctx ends.
func (s *supervisor) adaptProcessors(ctx context.Context) {
	for before := usedCPU(); ; {
		select {
		case <-tick.After(adaptEvery):
		case <-ctx.Done():
			return
		}
		used := usedCPU()
		if n := processors(s.reporter.Holds(), used-before); n != runtime.GOMAXPROCS(0) {
			runtime.GOMAXPROCS(n)
		}
		before = used
	}
}

func usedCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
