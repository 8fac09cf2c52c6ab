package web

import (
	"net"
	"net/netip"
)

// localListener accepts connections from the local network only. A device may also have a public
// address, most often with IPv6.
type localListener struct{ net.Listener }

// Accept implements net.Listener.
func (l localListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if from, err := netip.ParseAddrPort(conn.RemoteAddr().String()); err == nil && isLocal(from.Addr().Unmap(), ownNetworks) {
			return conn, nil
		}
		conn.Close()
	}
}

// sharedNetwork is the shared address space of RFC 6598. VPNs such as Tailscale use it.
var sharedNetwork = netip.MustParsePrefix("100.64.0.0/10")

// isLocal reports whether an address is private, or belongs to a network of this device.
func isLocal(ip netip.Addr, own func() []netip.Prefix) bool {
	if ip.IsLoopback() || ip.IsPrivate() || ip.IsLinkLocalUnicast() || sharedNetwork.Contains(ip) {
		return true
	}
	for _, network := range own() {
		if network.Contains(ip) {
			return true
		}
	}
	return false
}

func ownNetworks() []netip.Prefix {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	var networks []netip.Prefix
	for _, a := range addresses {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}
