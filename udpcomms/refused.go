package udpcomms

import (
	"errors"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// errRefused means that a device answered "port unreachable" (RFC 792, RFC 4443), because no
// agent listens at the address. The answer is not authenticated and can be forged.
var errRefused = errors.New("no agent listens at this address")

// receiveErrors enables the error queue of the socket (ip(7), IP_RECVERR). Otherwise the kernel
// reports no ICMP errors for an unconnected UDP socket.
func receiveErrors(fd int, ipv6 bool) error {
	err := unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_RECVERR, 1)
	if ipv6 {
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.SOL_IPV6, unix.IPV6_RECVERR, 1))
	}
	return err
}

// nextRefused reads the socket's error queue up to the first refused packet, and returns the
// packet's destination. found reports whether the queue held any error.
func (l *Link) nextRefused() (addr netip.AddrPort, refused, found bool) {
	var data [1]byte
	// There is no room for the address of the reporting host, which follows the error. qemu-arm 7.2
	// would write that address outside of the buffer, into other data of the process.
	var control [unix.SizeofCmsghdr + unsafe.Sizeof(unix.SockExtendedErr{})]byte
	for {
		_, n, _, to, err := unix.Recvmsg(l.fd, data[:], control[:], unix.MSG_ERRQUEUE|unix.MSG_DONTWAIT)
		if err != nil {
			return netip.AddrPort{}, false, found
		}
		found = true
		if !portUnreachable(control[:n]) {
			continue
		}
		switch to := to.(type) {
		case *unix.SockaddrInet4:
			return netip.AddrPortFrom(netip.AddrFrom4(to.Addr), uint16(to.Port)), true, true
		case *unix.SockaddrInet6:
			return netip.AddrPortFrom(netip.AddrFrom16(to.Addr).Unmap(), uint16(to.Port)), true, true
		}
	}
}

// portUnreachable reports whether the control messages of a queued error mean "port unreachable".
func portUnreachable(control []byte) bool {
	all, err := unix.ParseSocketControlMessage(control)
	if err != nil {
		return false
	}
	for _, m := range all {
		isError := m.Header.Level == unix.SOL_IP && m.Header.Type == unix.IP_RECVERR ||
			m.Header.Level == unix.SOL_IPV6 && m.Header.Type == unix.IPV6_RECVERR
		if isError && len(m.Data) >= int(unsafe.Sizeof(unix.SockExtendedErr{})) {
			e := (*unix.SockExtendedErr)(unsafe.Pointer(&m.Data[0]))
			return syscall.Errno(e.Errno) == unix.ECONNREFUSED && e.Origin != unix.SO_EE_ORIGIN_LOCAL
		}
	}
	return false
}
