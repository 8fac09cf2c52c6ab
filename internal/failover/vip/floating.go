// Package vip moves an IP address between devices.
//
// The address has a lifetime in the kernel (IFA_CACHEINFO in rtnetlink(7)), which the program
// renews. So the kernel removes the address in time even if the program hangs or is killed.
//
// The kernel gets the address without its network, as /32 or /128. With the network it could become the primary
// address, whose end removes the device's own, and its route and lifetime could replace those of the device.
package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/ifaddr"
)

// Address is an IP address with its network and its interface on this device. Its methods need the
// capability CAP_NET_ADMIN. InUse and Announce also need CAP_NET_RAW.
type Address struct {
	prefix netip.Prefix
	named  string // the interface that the user has named, or ""
	link   *net.Interface
	// shared is true once the interface has had an address of its own in the network, which it may get back.
	shared bool
	// unrouted is true if no address of the interface gives it a route to the network.
	unrouted bool
	// ahead is true if the interface lists the address before one of its own. Linux takes the first one as
	// the source of multicasts, and so do programs that ask for the address of an interface.
	ahead bool
}

// ErrInvalid is the error for an address that cannot serve as a virtual IP on this device.
var ErrInvalid = errors.New("invalid virtual IP")

// Find parses an address like "192.168.1.5", "192.168.1.5/24" or "192.168.1.5/24%eth0", and chooses its
// interface. An address without a network gets that of the interface. Find changes nothing.
func Find(text string) (*Address, error) {
	a, sized, err := parseAddress(text)
	if err != nil {
		return nil, err
	}
	if !sized {
		if err := a.adoptNetwork(); err != nil {
			return nil, err
		}
	}
	if reserved(a.prefix) {
		return nil, fmt.Errorf("%w %s: it stands for the whole network %s; choose a free address in it", ErrInvalid, a.IP(), a.prefix.Masked())
	}
	if _, err := a.Locate(); err != nil {
		return nil, err
	}
	return a, nil
}

// Parse reads an address with its network, which this device need not reach. Call Locate before any other method.
func Parse(text string) (*Address, error) {
	a, _, err := parseAddress(text)
	return a, err
}

// parseAddress also reports whether the text has the size of the network.
func parseAddress(text string) (a *Address, sized bool, err error) {
	address, name, _ := strings.Cut(strings.TrimSpace(text), "%")
	prefix, err := netip.ParsePrefix(address)
	sized = err == nil
	if ip, err := netip.ParseAddr(address); err == nil {
		prefix = netip.PrefixFrom(ip, ip.BitLen())
	}
	if !prefix.Addr().IsGlobalUnicast() || prefix.Addr().Is4In6() || prefix.Bits() == 0 {
		return nil, false, fmt.Errorf("%w %q: write it like 192.168.1.5/24", ErrInvalid, text)
	}
	return &Address{prefix: prefix, named: name}, sized, nil
}

// reserved reports whether p is the network or broadcast address of an IPv4 network. Networks of two
// addresses have neither (RFC 3021).
func reserved(p netip.Prefix) bool {
	return p.Addr().Is4() && p.Bits() < 31 && (!p.Contains(p.Addr().Prev()) || !p.Contains(p.Addr().Next()))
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
	if a.ahead { // it returns at the end of the list, and its connections do not notice
		if err := a.Drop(); err != nil {
			return err
		}
		a.ahead = false
	}
	alone := netip.PrefixFrom(a.IP(), a.IP().BitLen())
	if err := change(newAddress, alone, a.link.Index, seconds); err != nil {
		return fmt.Errorf("add the address %s: %w", a, err)
	}
	if !a.unrouted {
		return nil
	}
	if err := addRoute(a.prefix, a.link.Index, seconds); err != nil && !isDown(err) {
		return fmt.Errorf("add a route to the network of %s: %w", a, err)
	}
	return nil
}

// Drop removes the address from each interface that has it as a virtual IP.
func (a *Address) Drop() error {
	all, err := ifaddr.List()
	if err != nil {
		return fmt.Errorf("remove the address %s: %w", a.IP(), err)
	}
	for _, x := range all {
		if !x.Virtual || x.Prefix.Addr() != a.IP() {
			continue
		}
		if err := change(deleteAddress, x.Prefix, x.Link, 0); err != nil && !isAbsent(err) {
			return fmt.Errorf("remove the address %s: %w", a.IP(), err)
		}
	}
	return nil
}

// Remove drops an address in the form of Find, even if its interface is gone.
func Remove(text string) error {
	a, _, err := parseAddress(text)
	if err != nil {
		return err
	}
	return a.Drop()
}
