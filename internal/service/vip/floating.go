// Package vip moves an IP address between devices.
//
// The address has a lifetime in the kernel (IFA_CACHEINFO in rtnetlink(7)), which the program
// renews. So the kernel removes the address in time even if the program hangs or is killed.
package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"
)

// Address is an IP address with its network and its interface on this device. Its methods need the
// capability CAP_NET_ADMIN. InUse and Announce also need CAP_NET_RAW.
type Address struct {
	prefix netip.Prefix
	link   *net.Interface
}

// Find parses an address like "192.168.1.5/24" or "192.168.1.5/24%eth0". Without the name of an
// interface, it chooses the interface that has another address of the same network.
func Find(text string) (*Address, error) {
	prefixText, name, named := strings.Cut(text, "%")
	prefix, err := netip.ParsePrefix(prefixText)
	if err != nil || !prefix.Addr().IsGlobalUnicast() {
		return nil, fmt.Errorf("%q is no address of a device with its network: write it like 192.168.1.5/24", text)
	}
	if named {
		link, err := net.InterfaceByName(name)
		if err != nil {
			return nil, fmt.Errorf("find the interface of %s: %w; ip link lists the interfaces", text, err)
		}
		return &Address{prefix, link}, nil
	}
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("find an interface for %s: %w", text, err)
	}
	for _, link := range links {
		addrs, err := link.Addrs()
		if err != nil {
			continue // the interface was removed meanwhile
		}
		for _, a := range addrs {
			own, err := netip.ParsePrefix(a.String())
			if err == nil && own.Addr() != prefix.Addr() && prefix.Contains(own.Addr().Unmap()) {
				return &Address{prefix, &link}, nil
			}
		}
	}
	return nil, fmt.Errorf("no interface of this device has an address in %s: name one, like %s%%eth0", prefix.Masked(), prefix)
}

// IP returns the address without its network.
func (a *Address) IP() netip.Addr { return a.prefix.Addr() }

// String returns the address with its network and interface.
func (a *Address) String() string { return a.prefix.String() + "%" + a.link.Name }

// ErrInUse: another device on the network has the address.
var ErrInUse = errors.New("another device has this address")

// Hold adds the address to the interface, or renews it. The kernel removes it after d, rounded down
// to whole seconds.
func (a *Address) Hold(d time.Duration) error {
	seconds := uint32(d / time.Second)
	if seconds == 0 {
		return a.Drop()
	}
	if err := a.change(newAddress, seconds); err != nil {
		return fmt.Errorf("add the address %s: %w", a, err)
	}
	return nil
}

// Drop removes the address from the interface. If the address is absent, it does nothing.
func (a *Address) Drop() error {
	if err := a.change(deleteAddress, 0); err != nil && !errors.Is(err, errAbsent) {
		return fmt.Errorf("remove the address %s: %w", a, err)
	}
	return nil
}
