package silence

import (
	"net"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ends are the addresses of a TCP socket. A listener has no peer.
type ends struct{ own, peer netip.AddrPort }

func endsOf(socket int) ends {
	own, _ := unix.Getsockname(socket) // nil after an error
	peer, _ := unix.Getpeername(socket)
	return ends{own: addrPort(own), peer: addrPort(peer)}
}

func addrPort(address unix.Sockaddr) netip.AddrPort {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// Outgoing returns the connections that some processes have made to other hosts: the own addresses of their
// sockets, by the host.
func Outgoing(pids []int) (map[netip.Addr][]netip.AddrPort, error) {
	var all []ends
	err := eachSocket(pids, func(socket int) error {
		all = append(all, endsOf(socket))
		return nil
	})
	var local []netip.Addr
	assigned, _ := net.InterfaceAddrs() // after an error, connections within this host are ended too
	for _, a := range assigned {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			local = append(local, prefix.Addr())
		}
	}
	return outgoing(all, local), err
}

func outgoing(all []ends, local []netip.Addr) map[netip.Addr][]netip.AddrPort {
	here := map[netip.Addr]bool{}
	for _, host := range local {
		here[host] = true
	}
	listens := map[uint16]bool{}
	for _, e := range all {
		here[e.own.Addr()] = true // as of another container
		listens[e.own.Port()] = listens[e.own.Port()] || !e.peer.IsValid()
	}
	found := map[netip.Addr][]netip.AddrPort{}
	for _, e := range all {
		if host := e.peer.Addr(); host.IsValid() && !host.IsLoopback() && !here[host] && !listens[e.own.Port()] {
			found[host] = append(found[host], e.own)
		}
	}
	return found
}

// Abort resets at once those TCP connections of some processes that it is given the own address of. It does not
// need CONFIG_INET_DIAG_DESTROY, which the kernel of Raspberry Pi OS lacks.
func Abort(pids []int, chosen func(own netip.AddrPort) bool) error {
	return eachSocket(pids, func(socket int) error {
		if e := endsOf(socket); !e.peer.IsValid() || !chosen(e.own) {
			return nil
		}
		nowhere := unix.RawSockaddr{Family: unix.AF_UNSPEC}
		if _, _, errno := unix.Syscall(unix.SYS_CONNECT, uintptr(socket), uintptr(unsafe.Pointer(&nowhere)), unsafe.Sizeof(nowhere)); errno != 0 {
			return errno
		}
		return nil
	})
}
