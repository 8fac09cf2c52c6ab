package idle

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// slack is the time by which Linux may delay a sleep of a relaxed process. While any goroutine runs, a thread
// of the Go runtime sleeps in steps of 20 µs, which causes most wake-ups of an idle process. The deadlines of
// leases are on timerfd(2), which has no slack.
const slack = time.Millisecond

// usualSlack is the slack from before Relax, in nanoseconds, or 0.
var usualSlack int

// Relax lets the sleeps of this process end up to a millisecond late. It is called once, at the start.
// It has no effect in a build with cgo.
func Relax() {
	usual, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || usual == 0 || usual >= int(slack) { // a real-time process has no slack
		return
	}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0); errno == 0 {
		usualSlack = usual
	}
}

// Exactly calls start, whose child process inherits the slack from before Relax.
func Exactly(start func() error) error {
	if usualSlack == 0 {
		return start()
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	setSlack(uintptr(usualSlack))
	defer setSlack(uintptr(slack))
	return start()
}

func setSlack(nanoseconds uintptr) {
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, nanoseconds, 0, 0, 0) // it has worked for Relax
}
