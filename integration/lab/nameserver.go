package lab

import (
	"net"
	"os"
	"path/filepath"
)

// UseNameServers names devices in the resolv.conf of the programs that start on device i from now on.
func (n *Network) UseNameServers(i int, servers ...int) {
	n.t.Helper()
	dir := filepath.Join("/etc/netns", n.Namespace(i)) // see ip-netns(8)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { os.RemoveAll(dir) })
	text := ""
	for _, server := range servers {
		text += "nameserver " + n.Addr(server) + "\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "resolv.conf"), []byte(text), 0o644); err != nil {
		n.t.Fatal(err)
	}
}

// ListenDNS opens the socket of a name server on device i. If nothing reads it, that server is dead.
func (n *Network) ListenDNS(i int) net.PacketConn {
	n.t.Helper()
	conn, err := inNamespace(n, i, func() (net.PacketConn, error) { return net.ListenPacket("udp4", ":53") })
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	return conn
}
