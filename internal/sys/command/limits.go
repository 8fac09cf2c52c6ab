package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/procfs"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

const (
	defaultOutputMiB = 1
	maxTailBytes     = 1 << 20
	usageInterval    = 50 * time.Millisecond
)

// Limits says when a program is killed. It counts together with its children. Zero means no limit, except for
// the output.
type Limits struct {
	OutputMiB int // of each output that Run returns; the default is 1
	MemoryMiB int // without mapped files, which the kernel can drop
	Processor time.Duration
	Time      time.Duration
}

// Exceeded reports whether a program has failed because of its Limits.
func Exceeded(err error) bool { return errors.As(err, new(limitError)) }

type limitError struct{ exceeded string }

func (e limitError) Error() string { return e.exceeded + ", which is the limit" }

// usage is what a program and its children have taken.
type usage struct {
	memory    uint64
	processor time.Duration
	time      time.Duration
}

func (l Limits) check(used usage) error {
	switch {
	case l.MemoryMiB > 0 && used.memory > uint64(l.MemoryMiB)<<20:
		return limitError{fmt.Sprintf("it needs more than %d MiB of memory", l.MemoryMiB)}
	case l.Processor > 0 && used.processor > l.Processor:
		return limitError{fmt.Sprintf("it needs more than %g s of processor time", l.Processor.Seconds())}
	case l.Time > 0 && used.time > l.Time:
		return limitError{fmt.Sprintf("it takes more than %g s", l.Time.Seconds())}
	}
	return nil
}

// watch returns when a process exceeds a limit, or ctx ends. It takes samples, because the kernel's limits do
// not fit: a small device may have no memory controller, and setrlimit(2) counts addresses that are never used.
func (l Limits) watch(ctx context.Context, pid int) error {
	began := time.Now()
	for clock.Sleep(ctx, usageInterval) {
		used := usageOf(pid)
		used.time = time.Since(began)
		if err := l.check(used); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// usageOf leaves out the processes that have ended.
func usageOf(pid int) (used usage) {
	for _, pid := range append(proctree.QuickDescendants(pid), pid) {
		process, err := procfs.NewProc(pid)
		if err != nil {
			continue
		}
		if status, err := process.NewStatus(); err == nil {
			used.memory += status.RssAnon + status.VmSwap
		}
		if stat, err := process.Stat(); err == nil {
			used.processor += time.Duration(stat.CPUTime() * float64(time.Second))
		}
	}
	return used
}

// whole keeps all of an output, or stops the program.
type whole struct {
	data   []byte
	maxMiB int
	stop   context.CancelCauseFunc
}

func (w *whole) Write(b []byte) (int, error) {
	if len(w.data)+len(b) > w.maxMiB<<20 {
		err := limitError{fmt.Sprintf("it prints more than %d MiB", w.maxMiB)}
		w.stop(err)
		return 0, err
	}
	w.data = append(w.data, b...)
	return len(b), nil
}

func (w *whole) bytes() []byte { return w.data }

// tail keeps the end of an output.
type tail struct{ data []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.data = append(t.data, b...)
	if len(t.data) > 2*maxTailBytes {
		t.data = bytes.Clone(t.bytes())
	}
	return len(b), nil
}

func (t *tail) bytes() []byte { return t.data[max(len(t.data)-maxTailBytes, 0):] }
