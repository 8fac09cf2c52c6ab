package silence

import (
	"cmp"
	"fmt"

	"golang.org/x/sys/unix"
)

// PostponeKeepAlives starts the keepalive timers of the TCP connections of some processes anew. The kernel goes
// on probing for a frozen program, and without answers it ends the connection. Nothing has to be undone afterwards.
func PostponeKeepAlives(pids []int) error { return eachSocket(pids, postponeKeepAlive) }

func postponeKeepAlive(socket int) error {
	if on, err := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE); on == 0 || !endsOf(socket).peer.IsValid() {
		return err
	}
	off := unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
	if err := cmp.Or(unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1), off); err != nil {
		return err
	}
	return leaveOneProbe(socket)
}

// leaveOneProbe raises the limit of a connection that has sent all its keepalive probes. Only an answer resets
// their count, so the postponed timer would end the connection without asking the peer, long after the outage.
func leaveOneProbe(socket int) error {
	info, err := unix.GetsockoptTCPInfo(socket, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return fmt.Errorf("read the count of keepalive probes: %w", err)
	}
	limit, err := unix.GetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_KEEPCNT)
	if err != nil {
		return fmt.Errorf("read the limit of keepalive probes: %w", err)
	}
	if int(info.Probes) < limit {
		return nil
	}
	return unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, int(info.Probes)+1)
}
