package vip

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The times to wait for an ARP answer. The address conflict detection of RFC 5227 takes six seconds.
const (
	// patientAnswer allows for a device whose Wi-Fi sleeps between beacons.
	patientAnswer = 300 * time.Millisecond
	// quickAnswer is part of each failover.
	quickAnswer = 60 * time.Millisecond
)

// arpRequest is the operation code of an ARP request (RFC 826).
const arpRequest = 1

// probes is the number of ARP requests.
const probes = 2

// InUse sends ARP requests for the address. If another device answers, it returns ErrInUse with the
// hardware address of that device. For IPv6 it does nothing.
func (a *Address) InUse() error { return a.probe(patientAnswer) }

// InUseQuick is InUse for the moment in which clients wait for the service.
func (a *Address) InUseQuick() error { return a.probe(quickAnswer) }

func (a *Address) probe(answerTime time.Duration) error {
	if a.prefix.Addr().Is6() || a.Parked() {
		return nil
	}
	fd, err := a.packetSocket()
	if err != nil {
		return fmt.Errorf("ask who has %s: %w", a, err)
	}
	defer unix.Close(fd)
	wait := unix.NsecToTimeval(answerTime.Nanoseconds())
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	for range probes {
		if err := a.sendARP(fd, netip.IPv4Unspecified()); err != nil {
			return fmt.Errorf("ask who has %s: %w", a, err)
		}
		for end := time.Now().Add(answerTime); time.Now().Before(end); {
			var b [64]byte
			n, _, err := unix.Recvfrom(fd, b[:], 0)
			if other := owner(b[:max(n, 0)], a.prefix.Addr()); err == nil && other != nil && !isLocal(other) {
				return fmt.Errorf("%s: %w (%s); choose another, or turn that device off", a.prefix.Addr(), ErrInUse, other)
			}
		}
	}
	return nil
}

// Announce tells all neighbours that this device has the address. Without it, they would send to
// the previous device until their entries expire, which may take minutes.
func (a *Address) Announce() error {
	if a.Parked() {
		return nil
	}
	fd, err := a.packetSocket()
	if err != nil {
		return fmt.Errorf("announce %s: %w", a, err)
	}
	defer unix.Close(fd)
	if a.prefix.Addr().Is6() {
		err = a.advertise()
	} else {
		err = a.sendARP(fd, a.prefix.Addr())
	}
	if err != nil {
		return fmt.Errorf("announce %s: %w", a, err)
	}
	return nil
}

// packetSocket opens a socket for ARP packets without Ethernet header.
func (a *Address) packetSocket() (int, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, os.NewSyscallError("socket", err)
	}
	if err := unix.Bind(fd, a.broadcast()); err != nil {
		_ = unix.Close(fd) // the error of bind is more useful
		return 0, os.NewSyscallError("bind", err)
	}
	return fd, nil
}

func (a *Address) broadcast() *unix.SockaddrLinklayer {
	to := &unix.SockaddrLinklayer{Protocol: bigEndian(unix.ETH_P_ARP), Ifindex: a.link.Index, Halen: 6}
	for i := range 6 {
		to.Addr[i] = 0xff
	}
	return to
}

func bigEndian(v uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, v))
}

// sendARP broadcasts an ARP packet (RFC 826) about the address.
func (a *Address) sendARP(fd int, sender netip.Addr) error {
	if len(a.link.HardwareAddr) != 6 {
		return nil // an interface without ARP, such as a tunnel
	}
	b := binary.BigEndian.AppendUint16(nil, 1) // Ethernet
	b = binary.BigEndian.AppendUint16(b, unix.ETH_P_IP)
	b = append(b, 6, 4)
	b = binary.BigEndian.AppendUint16(b, arpRequest)
	b = append(append(b, a.link.HardwareAddr...), sender.AsSlice()...)
	b = append(append(b, make([]byte, 6)...), a.prefix.Addr().AsSlice()...)
	return os.NewSyscallError("sendto", unix.Sendto(fd, b, 0, a.broadcast()))
}

// owner returns the hardware address in an ARP packet from the device that has ip. For any other
// packet it returns nil.
func owner(b []byte, ip netip.Addr) net.HardwareAddr {
	if len(b) < 28 || b[4] != 6 || b[5] != 4 || netip.AddrFrom4([4]byte(b[14:18])) != ip {
		return nil
	}
	return net.HardwareAddr(b[8:14:14])
}

// advertise sends a neighbour advertisement to all nodes. It replaces their entries for the address
// (RFC 4861 §4.4).
func (a *Address) advertise() error {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_ICMPV6)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, 255); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	const neighbourAdvertisement, override, linkLayerAddress = 136, 0x20, 2
	b := append([]byte{neighbourAdvertisement, 0, 0, 0, override, 0, 0, 0}, a.prefix.Addr().AsSlice()...)
	b = append(append(b, linkLayerAddress, 1), a.link.HardwareAddr...)
	to := &unix.SockaddrInet6{ZoneId: uint32(a.link.Index), Addr: netip.MustParseAddr("ff02::1").As16()}
	return os.NewSyscallError("sendto", unix.Sendto(fd, b, 0, to))
}
