package discovery

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// unicastBit requests an answer to the sender only (RFC 6762 §5.4).
const unicastBit = 1 << 15

// question packs a query with n questions for the service.
func question(t *testing.T, n int) []byte {
	t.Helper()
	m := dns.Msg{Compress: true}
	for range n {
		m.Question = append(m.Question, dns.Question{Name: service, Qtype: dns.TypePTR, Qclass: dns.ClassINET | unicastBit})
	}
	packet, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return packet
}

// ask sends a packet to the mDNS group.
func ask(t *testing.T, conn *net.UDPConn, packet []byte) {
	t.Helper()
	if _, err := conn.WriteToUDP(packet, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353}); err != nil {
		t.Fatal(err)
	}
}

// A device multicasts its records at most once a second, also during a flood of questions.
func TestMulticastLimit(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	addLAN(t, "10.77.0.1/24")
	links, err := readLinks(nil)
	if err != nil || len(links) != 1 {
		t.Fatal(links, err)
	}
	sockets, err := links[0].open()
	if err != nil {
		t.Fatal(err)
	}
	s := sockets[0]
	defer s.Close()
	began := time.Now() // the responder sends its first packet at once
	r, err := newResponder(links[0], selfID, "barn", 7777, make(chan sighting))
	if err != nil {
		t.Fatal(err)
	}
	defer r.close()

	many, wanted := question(t, 224), 4
	flood := func() {
		for range 20 {
			ask(t, s.UDPConn, many)
		}
	}
	flood()
	answers := 0
	for buf := make([]byte, maxPacket); answers < wanted; {
		if err := s.SetReadDeadline(time.Now().Add(testTimeout)); err != nil {
			t.Fatal(err)
		}
		n, err := s.Read(buf)
		if err != nil {
			t.Fatalf("answer %d: %v", answers+1, err)
		}
		var m dns.Msg
		if err := m.Unpack(buf[:n]); err != nil {
			t.Fatal(err)
		}
		if m.Response {
			answers++
			flood()
			if n > 400 {
				t.Errorf("an answer has %d bytes", n)
			}
		}
	}
	if took, least := time.Since(began), time.Duration(wanted-1)*multicastPause; took < least {
		t.Errorf("%d answers in %v, want at least %v", wanted, took, least)
	}
}

// A device does not answer a query for records of other devices, or for records that the sender
// already knows.
func TestQuery(t *testing.T) {
	l := link{Interface: net.Interface{Name: "eth0"}, prefixes: []netip.Prefix{netip.MustParsePrefix("10.77.0.1/24")}}
	r := &responder{link: l, records: l.records(selfID, "barn", 7777)}
	instance, host := instanceName(selfID), hostName(selfID)
	known := func(instance string, ttl uint32) *dns.PTR {
		return &dns.PTR{Hdr: dns.RR_Header{Name: service, Rrtype: dns.TypePTR, Class: dns.ClassINET, Ttl: ttl}, Ptr: instance}
	}
	for name, c := range map[string]struct {
		name    string
		kind    uint16
		known   *dns.PTR
		change  func(*dns.Msg)
		answers bool
	}{
		"the service":            {name: service, kind: dns.TypePTR, answers: true},
		"the service, in caps":   {name: "_EDGERAFT._udp.local.", kind: dns.TypePTR, answers: true},
		"all services":           {name: services, kind: dns.TypePTR, answers: true},
		"the instance":           {name: instance, kind: dns.TypeSRV, answers: true},
		"anything of the host":   {name: host, kind: dns.TypeANY, answers: true},
		"the address":            {name: host, kind: dns.TypeA, answers: true},
		"a missing address":      {name: host, kind: dns.TypeAAAA},
		"another service":        {name: "_http._tcp.local.", kind: dns.TypePTR},
		"a known record":         {name: service, kind: dns.TypePTR, known: known(instance, otherTTL)},
		"a record that expires":  {name: service, kind: dns.TypePTR, known: known(instance, otherTTL/2-1), answers: true},
		"another device's known": {name: service, kind: dns.TypePTR, known: known("x."+instance, otherTTL), answers: true},
		"an answer":              {name: service, kind: dns.TypePTR, change: func(m *dns.Msg) { m.Response = true }},
		"another operation":      {name: service, kind: dns.TypePTR, change: func(m *dns.Msg) { m.Opcode = dns.OpcodeNotify }},
	} {
		m := &dns.Msg{Question: []dns.Question{{Name: c.name, Qtype: c.kind, Qclass: dns.ClassINET}}}
		if c.known != nil {
			m.Answer = []dns.RR{c.known}
		}
		if c.change != nil {
			c.change(m)
		}
		packet, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		if got := r.isAsked(packet); got != c.answers {
			t.Errorf("%s: answered %v, want %v", name, got, c.answers)
		}
	}
}

func FuzzQuery(f *testing.F) {
	l := link{Interface: net.Interface{Name: "eth0"}, prefixes: []netip.Prefix{netip.MustParsePrefix("10.77.0.1/24")}}
	r := &responder{link: l, records: l.records(selfID, "barn", 7777)}
	f.Add(r.answer(otherTTL))
	f.Fuzz(func(_ *testing.T, packet []byte) { r.isAsked(packet) })
}
