package udpcomms

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"syscall"
)

// Listen opens the socket. The address ":7521" means all IPv4 and IPv6 addresses of this device, and
// "127.0.0.1:0" means one address and any free port.
func Listen(listen string) (*Link, error) {
	host, portText, err := net.SplitHostPort(listen)
	if err != nil {
		return nil, fmt.Errorf("listen on UDP %q: %w; write it like :7521 or 192.168.1.5:7521", listen, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("listen on UDP %q: the port must be a number from 0 to 65535", listen)
	}
	addr := &net.UDPAddr{Port: int(port)}
	if host != "" {
		ip, err := netip.ParseAddr(host)
		if err != nil {
			return nil, fmt.Errorf("listen on UDP %q: %w; use an IP address of this device, or :%d for all its addresses", listen, err, port)
		}
		addr = net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port)))
	}
	conn, err := net.ListenUDP("udp", addr)
	if host == "" && (errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EADDRNOTAVAIL)) {
		conn, err = net.ListenUDP("udp4", addr)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen on UDP %q: %w; another agent or program uses this port. Stop it, or choose another port (udp.listen)", listen, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("listen on UDP %q: %w; this device does not have the address. In udp.listen, name one that it has, or use :%d for all of them", listen, err, port)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen on UDP %q: %w; ports below 1024 are reserved for root. Choose another port (udp.listen)", listen, err)
	case err != nil:
		return nil, fmt.Errorf("listen on UDP %q: %w", listen, err)
	}
	// The link also works with small buffers, because lost packets are repeated.
	_ = conn.SetReadBuffer(socketBuffer)
	_ = conn.SetWriteBuffer(socketBuffer)
	return newLink(conn)
}
