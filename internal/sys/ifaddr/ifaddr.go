// Package ifaddr lists the addresses of this device, and tells a virtual IP from the others.
package ifaddr

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// MaxLifetime is the longest lifetime of a virtual IP: the longest TTL of a lock.
const MaxLifetime = 15 * time.Minute

// Assignment is an address that an interface of this device has.
type Assignment struct {
	Prefix  netip.Prefix
	Link    int  // index of the interface
	Virtual bool // package vip has added it, in any process
}

// IsVirtual reports whether this device has an address as a virtual IP. It is false after an error.
func IsVirtual(ip netip.Addr) bool {
	all, _ := List()
	return slices.ContainsFunc(all, func(a Assignment) bool { return a.Virtual && a.Prefix.Addr() == ip })
}

// List returns the addresses of this device. Package net would leave out their flags and lifetimes.
func List() ([]Assignment, error) {
	dump, err := syscall.NetlinkRIB(unix.RTM_GETADDR, unix.AF_UNSPEC)
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this device: %w", err)
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, fmt.Errorf("parse the addresses of this device: %w", err)
	}
	var all []Assignment
	for _, m := range messages {
		if m.Header.Type != unix.RTM_NEWADDR || len(m.Data) < unix.SizeofIfAddrmsg {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, fmt.Errorf("parse an address of this device: %w", err)
		}
		all = append(all, parseAssignment(m.Data, attributes))
	}
	return all, nil
}

// parseAssignment reads a struct ifaddrmsg and its attributes.
//
// Older kernels cannot store who has added an address, so a virtual IP is known by its form: a short
// lifetime and nothing else. DHCP clients also set a lifetime, but with a broadcast address or a route
// of their own, and IPv6 autoconfiguration does not skip duplicate address detection.
func parseAssignment(header []byte, attributes []syscall.NetlinkRouteAttr) Assignment {
	var local, address netip.Addr
	var flags uint32
	var shortLived, broadcast bool
	for _, a := range attributes {
		switch kind := a.Attr.Type; {
		case kind == unix.IFA_LOCAL:
			local, _ = netip.AddrFromSlice(a.Value)
		case kind == unix.IFA_ADDRESS: // that of the peer, on a point-to-point link
			address, _ = netip.AddrFromSlice(a.Value)
		case kind == unix.IFA_BROADCAST:
			broadcast = true
		case kind == unix.IFA_FLAGS && len(a.Value) >= 4:
			flags = binary.NativeEndian.Uint32(a.Value)
		case kind == unix.IFA_CACHEINFO && len(a.Value) >= unix.SizeofIfaCacheinfo:
			shortLived = binary.NativeEndian.Uint32(a.Value[4:]) <= uint32(MaxLifetime/time.Second)
		}
	}
	ip := cmp.Or(local, address)
	managed := broadcast || flags&unix.IFA_F_NOPREFIXROUTE != 0 || (ip.Is6() && flags&unix.IFA_F_NODAD == 0)
	return Assignment{
		Prefix:  netip.PrefixFrom(ip, int(header[1])),
		Link:    int(binary.NativeEndian.Uint32(header[4:])),
		Virtual: shortLived && !managed,
	}
}
