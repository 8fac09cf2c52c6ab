// Package idle keeps the cost of a process low that has little to do for most of its life. A device may have a
// hundred supervisors and wrappers.
//
// The rest of what an idle service costs is decided in these places:
//
//	internal/sys/tick                                 timers
//	internal/failover/data/replica/capture/quiet.go   searches for changes that have no event
//	internal/failover/data/replica/holder_upkeep.go   reports
//	app/client/arrivals.go                            calls that wait
package idle

import (
	"context"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/tick"
)

const (
	// gcPercent keeps the garbage small beside the lists of files.
	gcPercent = 25
	// maxProcessors is the most threads that may run Go code at a time.
	maxProcessors = 2
	// A process is busy if it has used busyCPU within adaptEvery.
	adaptEvery = 2 * time.Second
	busyCPU    = 50 * time.Millisecond
)

// Tune sets up the process of a supervisor or a wrapper. It is called once, at the start.
func Tune() {
	Relax()
	debug.SetGCPercent(gcPercent)
	runtime.GOMAXPROCS(min(runtime.NumCPU(), maxProcessors))
}

// processors returns the number of threads that may run Go code. With two, each wake-up also wakes the other
// thread, which is a quarter of the cost of an idle standby. A holder keeps two, so that its renewals go on
// while one thread waits for a page from a slow card.
func processors(holds bool, used time.Duration) int {
	if holds || used >= busyCPU {
		return min(runtime.NumCPU(), maxProcessors)
	}
	return 1
}

// Adapt follows the role and the load of this process until ctx ends. holds reports whether it has its lock.
func Adapt(ctx context.Context, holds func() bool) {
	for before := usedCPU(); ; {
		select {
		case <-tick.After(adaptEvery):
		case <-ctx.Done():
			return
		}
		used := usedCPU()
		if n := processors(holds(), used-before); n != runtime.GOMAXPROCS(0) {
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
