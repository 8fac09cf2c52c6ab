package runner

import (
	"cmp"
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

// bootDeadline is a timer of the kernel on CLOCK_BOOTTIME, which is readable after its time. Timers of Go do
// not count the time of a suspend, so they would expire too late. Processes can share it.
type bootDeadline struct{ *os.File }

func newBootDeadline() (bootDeadline, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return bootDeadline{}, fmt.Errorf("make a timer: %w", err)
	}
	return bootDeadline{os.NewFile(uintptr(fd), "timer")}, nil
}

// set makes the timer expire at a time. If that time is past, it expires at once.
func (d bootDeadline) set(at raft.Time) error {
	conn, err := d.SyscallConn()
	if err != nil {
		return fmt.Errorf("set a timer: %w", err)
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(max(at, 1)) * int64(time.Millisecond))}
	var refused error
	closed := conn.Control(func(fd uintptr) { refused = unix.TimerfdSettime(int(fd), unix.TFD_TIMER_ABSTIME, &spec, nil) })
	if err := cmp.Or(closed, refused); err != nil {
		return fmt.Errorf("set a timer: %w", err)
	}
	return nil
}

// bootTimer is a bootDeadline with a channel.
type bootTimer struct {
	bootDeadline
	C chan struct{} // buffer of 1
}

func newBootTimer() (*bootTimer, error) {
	deadline, err := newBootDeadline()
	if err != nil {
		return nil, err
	}
	t := &bootTimer{bootDeadline: deadline, C: make(chan struct{}, 1)}
	go func() {
		var expirations [8]byte
		for {
			if _, err := t.Read(expirations[:]); err != nil {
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

func (t *bootTimer) close() { _ = t.Close() }
