package runner

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/raft"
)

// now returns the clock of a lock.Tenure.
var now = held.Now

// until returns the time that is left until at. It is negative if at is past.
func until(at raft.Time) time.Duration {
	return time.Duration(int64(at)-int64(now())) * time.Millisecond
}

// milliseconds and duration convert between the two units of time.
func milliseconds(d time.Duration) raft.Time { return raft.Time(d.Milliseconds()) }
func duration(t raft.Time) time.Duration     { return time.Duration(t) * time.Millisecond }

// bootTimer is a timer on CLOCK_BOOTTIME. Timers of Go do not count the time of a suspend, so they
// would expire too late.
type bootTimer struct {
	C  chan struct{} // buffer of 1
	fd int
	f  *os.File
}

func newBootTimer() (*bootTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("make a timer: %w", err)
	}
	t := &bootTimer{C: make(chan struct{}, 1), fd: fd, f: os.NewFile(uintptr(fd), "timer")}
	go func() {
		var expirations [8]byte
		for {
			if _, err := t.f.Read(expirations[:]); err != nil {
				return // closed
			}
			select {
			case t.C <- struct{}{}:
			default:
			}
		}
	}()
	return t, nil
}

// set makes the timer expire at a time. If that time is past, it expires at once.
func (t *bootTimer) set(at raft.Time) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(max(at, 1)) * int64(time.Millisecond))}
	if err := unix.TimerfdSettime(t.fd, unix.TFD_TIMER_ABSTIME, &spec, nil); err != nil {
		return fmt.Errorf("set a timer: %w", err)
	}
	return nil
}

func (t *bootTimer) close() { _ = t.f.Close() }
