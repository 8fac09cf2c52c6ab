package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The requests of rtnetlink(7) and their flags.
var (
	newAddress    = request{unix.RTM_NEWADDR, unix.NLM_F_CREATE | unix.NLM_F_REPLACE}
	deleteAddress = request{unix.RTM_DELADDR, 0}
	newRoute      = request{unix.RTM_NEWROUTE, unix.NLM_F_CREATE | unix.NLM_F_APPEND}
)

type request struct{ kind, flags uint16 }

// isAbsent reports whether the kernel has no such address, or no such interface.
func isAbsent(err error) bool {
	return errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENODEV)
}

// isDown reports whether the interface is switched off, and so can have no route.
func isDown(err error) bool { return errors.Is(err, unix.ENETDOWN) }

func familyOf(ip netip.Addr) byte {
	if ip.Is6() {
		return unix.AF_INET6
	}
	return unix.AF_INET
}

// change adds, renews or removes the address. It waits for the answer of the kernel.
func change(r request, prefix netip.Prefix, link int, seconds uint32) error {
	ip := prefix.Addr().AsSlice()
	body := binary.NativeEndian.AppendUint32([]byte{familyOf(prefix.Addr()), byte(prefix.Bits()), 0, unix.RT_SCOPE_UNIVERSE}, uint32(link))
	body = attribute(body, unix.IFA_LOCAL, ip)
	body = attribute(body, unix.IFA_ADDRESS, ip)
	if seconds > 0 {
		// A deprecated address takes connections, but is not chosen as the source of new ones (RFC 6724,
		// rule 3). Those would break at the next move.
		info := unix.IfaCacheinfo{Prefered: 0, Valid: seconds}
		body = attribute(body, unix.IFA_CACHEINFO, (*[unsafe.Sizeof(info)]byte)(unsafe.Pointer(&info))[:])
		// The lock already makes the address unique. Duplicate address detection would take a
		// second.
		body = attribute(body, unix.IFA_FLAGS, binary.NativeEndian.AppendUint32(nil, unix.IFA_F_NODAD))
	}
	return ask(r, body)
}

// lastResort is the metric of a route that gives way to every other one.
const lastResort = math.MaxInt32

// addRoute adds or renews a route to the network of an address. In IPv4 the kernel removes it with that
// address, and in IPv6 after a time.
func addRoute(prefix netip.Prefix, link int, seconds uint32) error {
	number := func(n uint32) []byte { return binary.NativeEndian.AppendUint32(nil, n) }
	body := []byte{familyOf(prefix.Addr()), byte(prefix.Bits()), 0, 0, unix.RT_TABLE_MAIN, unix.RTPROT_BOOT, unix.RT_SCOPE_LINK, unix.RTN_UNICAST}
	body = append(body, number(0)...) // the flags of struct rtmsg
	body = attribute(body, unix.RTA_DST, prefix.Masked().Addr().AsSlice())
	body = attribute(body, unix.RTA_OIF, number(uint32(link)))
	body = attribute(body, unix.RTA_PRIORITY, number(lastResort))
	if prefix.Addr().Is6() {
		body = attribute(body, unix.RTA_EXPIRES, number(seconds))
	} else {
		body = attribute(body, unix.RTA_PREFSRC, prefix.Addr().AsSlice())
	}
	if err := ask(newRoute, body); !errors.Is(err, unix.EEXIST) { // IPv6 has then renewed it
		return err
	}
	return nil
}

// attribute appends an attribute, padded to four bytes.
func attribute(b []byte, kind uint16, value []byte) []byte {
	b = binary.NativeEndian.AppendUint16(b, uint16(unix.SizeofRtAttr+len(value)))
	b = append(binary.NativeEndian.AppendUint16(b, kind), value...)
	return append(b, make([]byte, -len(value)&3)...)
}

// ask sends one request to the kernel and returns the error in the answer.
func ask(r request, body []byte) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)
	b := binary.NativeEndian.AppendUint32(nil, uint32(unix.SizeofNlMsghdr+len(body)))
	b = binary.NativeEndian.AppendUint16(b, r.kind)
	b = binary.NativeEndian.AppendUint16(b, r.flags|unix.NLM_F_REQUEST|unix.NLM_F_ACK)
	b = append(append(b, make([]byte, 8)...), body...) // sequence number and port are 0
	if err := unix.Sendto(fd, b, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return os.NewSyscallError("sendto", err)
	}
	answer := make([]byte, os.Getpagesize())
	n, _, err := unix.Recvfrom(fd, answer, 0)
	if err != nil {
		return os.NewSyscallError("recvfrom", err)
	}
	if n < unix.SizeofNlMsghdr+4 || binary.NativeEndian.Uint16(answer[4:]) != unix.NLMSG_ERROR {
		return fmt.Errorf("the kernel answered %d bytes that are not an acknowledgement", n)
	}
	switch errno := unix.Errno(-int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:]))); {
	case errno == 0:
		return nil
	case errors.Is(errno, unix.EPERM):
		return fmt.Errorf("%w; run it with sudo", errno)
	default:
		return errno
	}
}
