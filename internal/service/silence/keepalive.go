package silence

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// PostponeKeepAlives starts the keepalive timers of the TCP connections of some processes anew. The kernel goes
// on probing for a frozen program, and without answers it ends the connection. No setting changes for good, so
// nothing has to be undone.
func PostponeKeepAlives(pids []int) error { return eachSocket(pids, postponeKeepAlive) }

func postponeKeepAlive(socket int) error {
	if on, err := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE); on == 0 || !endsOf(socket).peer.IsValid() {
		return err
	}
	off := unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
	return cmp.Or(unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1), off)
}
