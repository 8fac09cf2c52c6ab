package fence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/raft"
)

// guardPoll is the pause, in milliseconds, between two looks at a slice that reports no events, or whose
// processes are dying.
const guardPoll = raft.Time(100)

// Guard kills or freezes a slice whenever the gate has no lease. It has no state of its own, so a
// new guard can replace a dead one at any time. When the other end of the pipe supervisor is closed, it
// ends the lease and the service, and returns. It leaves a survivor to the next guard.
func Guard(gate Gate, slice Slice, supervisor int) error {
	_ = gate.reportForDuty() // after an error the supervisor cannot write a lease either
	// Unlike the timers of Go, this one counts the time of a suspend.
	timer, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("make a timer: %w", err)
	}
	defer unix.Close(timer)
	events, err := unix.Open(slice.file("cgroup.events"), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		defer unix.Close(events)
	}
	watched := []unix.PollFd{
		{Fd: int32(supervisor), Events: unix.POLLIN},
		{Fd: int32(timer), Events: unix.POLLIN},
		{Fd: int32(events), Events: unix.POLLPRI},
	}
	for watched[0].Revents == 0 {
		// The read arms the next event. poll(2) ignores a negative descriptor.
		var buffer [64]byte
		if _, err := unix.Pread(events, buffer[:], 0); err != nil {
			watched[2].Fd = -1
		}
		next := enforce(gate, slice)
		if next == 0 && watched[2].Fd < 0 {
			next = held.Now() + guardPoll
		}
		at := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(next) * int64(time.Millisecond))}
		if err := unix.TimerfdSettime(timer, unix.TFD_TIMER_ABSTIME, &at, nil); err != nil {
			return fmt.Errorf("set a timer: %w", err)
		}
		if _, err := unix.Poll(watched, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("watch the slice: %w", err)
		}
	}
	if guardOrphan(gate, slice, max(gate.Deadline(), held.Now())+orphanTime) {
		return nil
	}
	return errors.Join(gate.Revoke(), slice.Clear(context.Background()))
}

// enforce returns the time of its next call, or 0 if that can wait until a process appears.
func enforce(gate Gate, slice Slice) raft.Time {
	// In this order, because a rightful process appears only after its lease.
	empty := slice.Empty()
	now := held.Now()
	// Also for an empty slice, because an annexed group sends the guard no event.
	if deadline := gate.Deadline(); deadline > now {
		return deadline
	}
	if empty {
		return 0
	}
	if gate.freezesAt(now) && slice.Freeze(true) == nil {
		slice.Unblock()
	} else {
		KillUnspared(gate, slice)
	}
	return now + guardPoll
}
