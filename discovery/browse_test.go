package discovery

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// avahi binds the wildcard address, and a later socket with that address would get its unicast queries.
func TestSearchLeavesUnicastToOthers(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	addLAN(t, "10.77.0.1/24")
	ip(t, "link set lo up")
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		t.Fatal(err)
	}
	avahi, err := net.ListenMulticastUDP("udp4", eth0, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: mdnsPort})
	if err != nil {
		t.Fatal(err)
	}
	defer avahi.Close()
	receives := func(name string, within time.Duration) bool {
		_ = avahi.SetReadDeadline(time.Now().Add(within))
		for buf := make([]byte, maxPacket); ; {
			n, err := avahi.Read(buf)
			if err != nil {
				return false
			}
			var m dns.Msg
			if m.Unpack(buf[:n]) == nil && len(m.Question) > 0 && m.Question[0].Name == name {
				return true
			}
		}
	}
	client, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.MustParseAddrPort("10.77.0.1:5353")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	query, err := new(dns.Msg).SetQuestion("host.local.", dns.TypeA).Pack()
	if err != nil {
		t.Fatal(err)
	}

	startDevice(t, 1, "barn", nil)
	if !receives(service, testTimeout) {
		t.Fatal("the device does not search")
	}
	eventually(t, "20 unicast queries in a row arrive", func() bool {
		for range 20 {
			if _, err := client.Write(query); err != nil || !receives("host.local.", time.Second) {
				return false
			}
		}
		return true
	})
	if !receives(service, testTimeout) {
		t.Error("the device does not repeat its question")
	}
}
