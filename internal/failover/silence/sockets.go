package silence

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// maxListings limits how often the descriptors of a process are listed. A busy server has closed some
// connection after each listing, and the kill waits.
const maxListings = 2

// eachSocket calls visit with a copy of each TCP socket of some processes. It leaves out the sockets that this
// process has too, because those belong to whoever has started it. It goes on after an error, and returns the
// first one.
func eachSocket(pids []int, visit func(socket int) error) (first error) {
	seen := map[string]bool{}
	own, _ := sockets(os.Getpid())
	for _, name := range own {
		seen[name] = true
	}
	for range maxListings {
		var again []int
		for _, pid := range pids {
			changed, err := visitProcess(pid, seen, visit)
			if err != nil && !hasEnded(err) {
				first = cmp.Or(first, fmt.Errorf("reach the connections of process %d: %w", pid, err))
			}
			if changed {
				again = append(again, pid)
			}
		}
		pids = again
	}
	return first
}

// hasEnded reports whether an error only means that a process or its descriptor is gone.
func hasEnded(err error) bool {
	return errors.Is(err, unix.ESRCH) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EBADF)
}

// visitProcess also reports whether a socket has left its descriptor since the listing. The process runs on, so
// the socket may be at another descriptor by now, and another file in its place.
func visitProcess(pid int, seen map[string]bool, visit func(socket int) error) (changed bool, first error) {
	found, err := sockets(pid)
	if len(found) == 0 {
		return false, err
	}
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return false, fmt.Errorf("pidfd_open: %w", err)
	}
	defer unix.Close(process)
	for number, listed := range found {
		if seen[listed] {
			continue
		}
		socket, err := unix.PidfdGetfd(process, number, 0)
		if errors.Is(err, unix.EBADF) {
			changed = true
			continue
		}
		if err != nil {
			return changed, fmt.Errorf("pidfd_getfd: %w", err)
		}
		if nameOf(socket) == listed {
			seen[listed] = true
			if isTCP(socket) {
				first = cmp.Or(first, visit(socket))
			}
		} else {
			changed = true
		}
		_ = unix.Close(socket)
	}
	return changed, first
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

// nameOf returns the name that a listing has for a socket, and "" for any other file.
func nameOf(descriptor int) string {
	var file unix.Stat_t
	if err := unix.Fstat(descriptor, &file); err != nil || file.Mode&unix.S_IFMT != unix.S_IFSOCK {
		return ""
	}
	return "socket:[" + strconv.FormatUint(file.Ino, 10) + "]"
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
