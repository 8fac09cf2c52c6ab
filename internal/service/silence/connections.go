package silence

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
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

// eachSocket calls visit with a copy of each TCP socket of some processes. It leaves out the sockets that this
// process has too, because those belong to whoever has started it. It goes on after an error, and returns the
// first one.
func eachSocket(pids []int, visit func(socket int) error) (first error) {
	seen := map[string]bool{}
	own, _ := sockets(os.Getpid())
	for _, name := range own {
		seen[name] = true
	}
	for _, pid := range pids {
		if err := visitProcess(pid, seen, visit); err != nil && !hasEnded(err) {
			first = cmp.Or(first, fmt.Errorf("reach the connections of process %d: %w", pid, err))
		}
	}
	return first
}

// hasEnded reports whether an error only means that a process or its descriptor is gone.
func hasEnded(err error) bool {
	return errors.Is(err, unix.ESRCH) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EBADF)
}

func visitProcess(pid int, seen map[string]bool, visit func(socket int) error) (first error) {
	found, err := sockets(pid)
	if len(found) == 0 {
		return err
	}
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return fmt.Errorf("pidfd_open: %w", err)
	}
	defer unix.Close(process)
	for number, name := range found {
		if seen[name] {
			continue
		}
		socket, err := unix.PidfdGetfd(process, number, 0)
		if errors.Is(err, unix.EBADF) {
			continue
		}
		if err != nil {
			return fmt.Errorf("pidfd_getfd: %w", err)
		}
		seen[name] = true
		if isTCP(socket) {
			first = cmp.Or(first, visit(socket))
		}
		_ = unix.Close(socket)
	}
	return first
}

// sockets returns the names of the sockets of a process, such as "socket:[1234]", by their descriptors.
func sockets(pid int) (map[int]string, error) {
	dir := "/proc/" + strconv.Itoa(pid) + "/fd/"
	entries, err := os.ReadDir(dir)
	found := map[int]string{}
	for _, entry := range entries {
		name, _ := os.Readlink(dir + entry.Name()) // it may have been closed
		if number, err := strconv.Atoi(entry.Name()); err == nil && strings.HasPrefix(name, "socket:") {
			found[number] = name
		}
	}
	return found, err
}

// isTCP includes Multipath TCP, which the listeners of Go use by default.
func isTCP(socket int) bool {
	option := func(name int) int {
		value, _ := unix.GetsockoptInt(socket, unix.SOL_SOCKET, name) // 0 after an error
		return value
	}
	domain := option(unix.SO_DOMAIN)
	return (domain == unix.AF_INET || domain == unix.AF_INET6) && option(unix.SO_TYPE) == unix.SOCK_STREAM
}
