package silence

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// BeforeKill is the longest delay of a kill for the sake of the connections. It is a twentieth of the shortest
// TTL.
const BeforeKill = 50 * time.Millisecond

// ErrSlow means that ResetAtClose has not reached all connections in time.
var ErrSlow = errors.New("there was no time to reach all of its connections")

// ResetAtClose makes each TCP connection of some processes end with a reset, and without its unsent data, when
// it is closed or its process is killed. Until then it works as before. The call returns ErrSlow after patience,
// and the work goes on: a process that hangs in exec also blocks the access to its descriptors.
func ResetAtClose(processes func() []int, patience time.Duration) error {
	done := make(chan error, 1)
	go func() { done <- eachSocket(processes(), resetAtClose) }()
	select {
	case err := <-done:
		return err
	case <-time.After(patience):
		return ErrSlow
	}
}

func resetAtClose(socket int) error {
	if _, err := unix.Getpeername(socket); err != nil {
		return nil // a listener would pass the option on, and may outlive the program
	}
	return unix.SetsockoptLinger(socket, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// CheckResets returns the reason why ResetAtClose cannot work for a program that this process starts.
func CheckResets() error {
	const (
		yama      = "/proc/sys/kernel/yama/ptrace_scope"
		onlyRoot  = "2"
		forNobody = "3"
	)
	text, _ := os.ReadFile(yama) // most kernels have no such limit
	if scope := strings.TrimSpace(string(text)); scope == forNobody || (scope == onlyRoot && os.Geteuid() != 0) {
		return fmt.Errorf("kernel.yama.ptrace_scope is %s", scope)
	}
	self, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return fmt.Errorf("pidfd_open: %w", err)
	}
	defer unix.Close(self)
	second, err := unix.PidfdGetfd(self, self, 0)
	if err != nil {
		return fmt.Errorf("pidfd_getfd: %w", err)
	}
	return unix.Close(second)
}
