package discovery

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/grandcat/zeroconf"
	"github.com/miekg/dns"

	"github.com/edgeraft/edgeraft/internal/sys/mdns"
)

// Another implementation of DNS-SD stands for the device, so only the entries of the resolver can make it a peer.
func TestEntriesBecomePeers(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	addLAN(t, "10.77.0.1/24")
	other := &device{id: otherID}
	name := instancePrefix + string(otherID)
	server, err := zeroconf.RegisterProxy(name, serviceLabel+"._udp", domain, 7777, name, []string{"10.77.0.9"}, textRecord("barn"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Shutdown()
	d := startDevice(t, 1, "barn", nil)
	eventually(t, "the entry is a peer", func() bool { return d.sees(other) == "10.77.0.9:7777" })
}

// Each round draws answers, which all devices notice. They must cause no further round.
func TestIdleDeviceAsksOnlyForNews(t *testing.T) {
	s := &search{
		browser: &browser{wanted: make(chan struct{}, 1)},
		known:   map[checksum]bool{},
	}
	for step, c := range []struct {
		sum  checksum
		asks bool
	}{{1, true}, {1, false}, {2, true}, {1, false}, {2, false}} {
		s.notice(c.sum)
		if asks := len(s.browser.wanted) > 0; asks != c.asks {
			t.Errorf("step %d: asks %v", step, asks)
		}
		s.browser.wanted = make(chan struct{}, 1)
	}
	for sum := range checksum(3 * maxHeard) {
		s.notice(sum)
	}
	if len(s.known) > maxHeard {
		t.Errorf("%d announcements are kept", len(s.known))
	}
}

func TestBackoff(t *testing.T) {
	var b backoff
	now := time.Now()
	for _, pause := range []time.Duration{4, 8, 16, 32, 60, 60} {
		pause *= time.Second
		if !b.due(now) || b.due(now.Add(pause*3/4)) {
			t.Fatalf("before a pause of %v: %+v", pause, b)
		}
		now = now.Add(pause)
	}
}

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
	avahi, err := net.ListenMulticastUDP("udp4", eth0, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: mdns.Port})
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
