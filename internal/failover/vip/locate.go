package vip

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/ifaddr"
)

// Locate chooses the interface anew, and reports whether it has changed. Interfaces come and go: a USB
// adapter returns with another index, and Wi-Fi takes over from a pulled cable. After an error the last
// choice stands.
func (a *Address) Locate() (changed bool, err error) {
	all, err := ifaddr.List()
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(all, func(x ifaddr.Assignment) bool { return !x.Virtual && x.Prefix.Addr() == a.IP() }) {
		return false, fmt.Errorf("%w %s: it is this device's own address; choose a free one outside of the router's DHCP range", ErrInvalid, a.IP())
	}
	links, err := a.candidates()
	if err != nil {
		return false, err
	}
	best := slices.MaxFunc(links, func(x, y net.Interface) int { return a.rank(x, all) - a.rank(y, all) })
	if a.named == "" && a.rank(best, all) == 0 {
		return false, fmt.Errorf("%w: choose another address, or name an interface, like %s%%eth0", a.elsewhere(links, all), a.prefix)
	}
	if a.rank(best, all) != 0 {
		a.shared = true
	} else if a.shared || best.Flags&net.FlagRunning == 0 {
		return a.Park(), nil
	}
	changed = a.link == nil || a.link.Index != best.Index
	a.link = &best
	a.noteNeighbours(all)
	return changed, nil
}

// loopback has the same index in each network namespace.
var loopback = net.Interface{Index: 1, Name: "lo"}

// ErrParked is the reason why no other device reaches a parked address.
var ErrParked = errors.New("its interface has no link, or waits for an address of its own")

// Park chooses the loopback interface, and reports whether that is a change. There the programs of this device
// can use the address while it waits for its network. NetworkManager would take an interface that has only a
// virtual IP for one that is configured by hand, and never ask DHCP again.
func (a *Address) Park() (changed bool) {
	changed = !a.Parked()
	a.link = &loopback
	a.unrouted = false
	a.ahead = false
	return changed
}

// Parked reports whether the address waits for its network.
func (a *Address) Parked() bool { return a.link == &loopback }

// Follow is Locate for an address that is held. It parks the address if its interface has lost the network.
func (a *Address) Follow() (changed bool, err error) {
	changed, err = a.Locate()
	if !errors.As(err, new(ElsewhereError)) {
		return changed, err
	}
	if _, gone := net.InterfaceByIndex(a.link.Index); gone != nil {
		return false, err
	}
	return a.Park(), nil
}

// noteNeighbours looks at the other addresses of the interface, which the kernel lists in its order.
func (a *Address) noteNeighbours(all []ifaddr.Assignment) {
	a.unrouted = true
	a.ahead = false
	passed := false
	for _, x := range all {
		switch {
		case x.Link != a.link.Index:
		case x.Virtual:
			passed = passed || x.Prefix.Addr() == a.IP()
		case x.Prefix.Contains(a.IP()):
			a.unrouted = false
			a.ahead = a.ahead || (passed && a.IP().Is4())
		}
	}
}

// ElsewhereError says that this device is not in the network of a virtual IP.
type ElsewhereError struct {
	Wanted netip.Prefix
	// Present is the first network in which this device is. It is not valid if there is none.
	Present netip.Prefix
}

func (e ElsewhereError) Error() string {
	if !e.Present.IsValid() {
		return "this device has no address in " + e.Wanted.String()
	}
	return fmt.Sprintf("this device is in the network %s, and not in %s", e.Present, e.Wanted)
}

// elsewhere leaves out the networks of Docker.
func (a *Address) elsewhere(links []net.Interface, all []ifaddr.Assignment) ElsewhereError {
	e := ElsewhereError{Wanted: a.prefix.Masked()}
	for _, x := range all {
		ip := x.Prefix.Addr()
		isLink := func(l net.Interface) bool {
			return l.Index == x.Link && !strings.HasPrefix(l.Name, "docker") && !strings.HasPrefix(l.Name, "br-")
		}
		if !x.Virtual && ip.IsGlobalUnicast() && ip.Is4() == a.IP().Is4() && slices.ContainsFunc(links, isLink) {
			e.Present = x.Prefix.Masked()
			break
		}
	}
	return e
}

// candidates returns the named interface, or all. The list is never empty.
func (a *Address) candidates() ([]net.Interface, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("find an interface for %s: %w", a.IP(), err)
	}
	links = slices.DeleteFunc(links, func(l net.Interface) bool { return a.named != "" && l.Name != a.named })
	if len(links) == 0 {
		return nil, fmt.Errorf("this device has no interface %q for %s; ip link lists the interfaces", a.named, a.IP())
	}
	return links, nil
}

// The merits of an interface, the weakest first.
const (
	hasAddress = 1 << iota // so the address stays where it is among equals
	inNetwork
	hasCarrier
)

// rank returns the merits of an interface, or 0 if it does not lead to the network. One without carrier
// still counts, so that a switch that restarts stops no service.
func (a *Address) rank(link net.Interface, all []ifaddr.Assignment) (merits int) {
	for _, x := range all {
		switch {
		case x.Link != link.Index:
		case x.Prefix.Addr() == a.IP():
			merits |= hasAddress
		case !x.Virtual && (a.prefix.Contains(x.Prefix.Addr()) || x.Prefix.Contains(a.IP())):
			merits |= inNetwork
		}
	}
	if merits&inNetwork == 0 {
		return 0
	}
	if link.Flags&net.FlagRunning != 0 {
		merits |= hasCarrier
	}
	return merits
}

// adoptNetwork gives the address the smallest network of this device that contains it.
func (a *Address) adoptNetwork() error {
	all, err := ifaddr.List()
	if err != nil {
		return err
	}
	links, err := a.candidates()
	if err != nil {
		return err
	}
	bits := 0
	for _, x := range all {
		if !x.Virtual && x.Prefix.Contains(a.IP()) && slices.ContainsFunc(links, func(l net.Interface) bool { return l.Index == x.Link }) {
			bits = max(bits, x.Prefix.Bits())
		}
	}
	if bits == 0 {
		return fmt.Errorf("%s is in no network of this device: check it, or add its network and interface, like 192.168.1.5/24%%eth0", a.IP())
	}
	a.prefix = netip.PrefixFrom(a.IP(), bits)
	return nil
}

// isLocal reports whether an interface of this device has this hardware address. Linux answers ARP
// requests for an address on all interfaces.
func isLocal(hardware net.HardwareAddr) bool {
	links, _ := net.Interfaces() // without them the answer counts as another device's, which is the safe side
	return slices.ContainsFunc(links, func(l net.Interface) bool { return bytes.Equal(l.HardwareAddr, hardware) })
}
