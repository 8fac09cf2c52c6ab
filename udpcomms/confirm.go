package udpcomms

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// msgProbe is MSG_PROBE of Linux, which the C library calls MSG_PROXY. Beside MSG_CONFIRM, it keeps an
// empty datagram from being sent.
const msgProbe = unix.MSG_PROXY

// Confirm tells the kernel that packets to an address have just arrived there, as TCP does. It sends nothing.
//
// Otherwise the kernel checks each neighbour about twice a minute. After three lost ARP exchanges it holds
// back all packets to that neighbour, and tries again only once a second (arp(7)).
func (l *Link) Confirm(at netip.AddrPort) {
	_ = l.sendTo(nil, 0, at, unix.MSG_CONFIRM|msgProbe) // after a failure the kernel checks by itself
}
