// Package mdns has the sockets of multicast DNS (RFC 6762), and looks up the addresses of a host with them.
package mdns

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"syscall"
)

const (
	// Port is the UDP port of all questions and answers.
	Port = 5353
	// MaxPacket is the longest mDNS packet (RFC 6762 §17), in bytes.
	MaxPacket = 9000
	// ipMulticastAll is IP_MULTICAST_ALL of ip(7), which package syscall does not name.
	ipMulticastAll = 49
)

// Groups returns the multicast groups of IPv4 and IPv6.
func Groups() []netip.Addr {
	return []netip.Addr{netip.MustParseAddr("224.0.0.251"), netip.MustParseAddr("ff02::fb")}
}

// Socket sends and receives the packets of one group on one interface.
type Socket struct {
	*net.UDPConn
	Group *net.UDPAddr
	zone  string // the name of the interface
}

// Open opens a socket for an mDNS group. The socket also receives the packets of other
// programs on this device.
//
// It is bound to the address of the group. Package net would bind the wildcard address, and the socket
// would take the unicast queries away from avahi: only one socket gets those (RFC 6762 §15.1).
func Open(l net.Interface, ip netip.Addr) (*Socket, error) {
	family := syscall.AF_INET
	join := join4
	if ip.Is6() {
		family = syscall.AF_INET6
		join = join6
	}
	fd, err := syscall.Socket(family, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	file := os.NewFile(uintptr(fd), "mDNS")
	defer file.Close() // the connection has a duplicate
	if err := cmp.Or(syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1), join(l, fd, ip)); err != nil {
		return nil, err
	}
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return &Socket{conn.(*net.UDPConn), net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.WithZone(l.Name), Port)), l.Name}, nil
}

func join4(l net.Interface, fd int, group netip.Addr) error {
	membership := &syscall.IPMreqn{Multiaddr: group.As4(), Ifindex: int32(l.Index)}
	return cmp.Or(
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, ipMulticastAll, 0),
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_MULTICAST_TTL, 255),
		syscall.SetsockoptIPMreqn(fd, syscall.IPPROTO_IP, syscall.IP_MULTICAST_IF, membership),
		syscall.SetsockoptIPMreqn(fd, syscall.IPPROTO_IP, syscall.IP_ADD_MEMBERSHIP, membership),
		syscall.Bind(fd, &syscall.SockaddrInet4{Addr: group.As4(), Port: Port}),
	)
}

func join6(l net.Interface, fd int, group netip.Addr) error {
	membership := &syscall.IPv6Mreq{Multiaddr: group.As16(), Interface: uint32(l.Index)}
	return cmp.Or(
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_MULTICAST_HOPS, 255),
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_MULTICAST_IF, l.Index),
		syscall.SetsockoptIPv6Mreq(fd, syscall.IPPROTO_IPV6, syscall.IPV6_JOIN_GROUP, membership),
		syscall.Bind(fd, &syscall.SockaddrInet6{Addr: group.As16(), Port: Port, ZoneId: uint32(l.Index)}),
	)
}
