package discovery

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// multicastPause is the least time between two multicasts of a record (RFC 6762 §6).
	multicastPause = time.Second
	// An answer has a random delay between minDelay and maxDelay, so devices do not all answer a query
	// at the same time (§6).
	minDelay, maxDelay = 20 * time.Millisecond, 120 * time.Millisecond
	// firstAnnouncements is the number of unsolicited announcements of a new responder (§8.3).
	firstAnnouncements = 2
	// goodbyeTimeout limits the time to send a goodbye packet.
	goodbyeTimeout = 100 * time.Millisecond

	// The times to live in seconds (§10). hostTTL is for records with an address or a host name.
	hostTTL, otherTTL = 120, 4500
	// maxAddrs limits the addresses in an announcement.
	maxAddrs = 8
	// cacheFlush marks records that replace all earlier ones of the same name and type (§10.2).
	cacheFlush = 1 << 15
)

// responder announces this device on one link and answers queries for it (RFC 6762). All records fit
// into one packet, and each answer is that packet, by multicast. The responder does not probe for
// conflicts of its names, because they contain the random node ID (§8.1).
type responder struct {
	link    link
	self    raft.NodeID
	records []dns.RR
	sockets []*socket
	noticed chan<- sighting // gets the announcements of other devices, while it has room
	running sync.WaitGroup
}

// checksum tells the announcements of devices apart. Each device repeats the same packet until its records change.
type checksum uint32

// sighting is an announcement that differs from the responder's own.
type sighting struct {
	sum   checksum
	from  netip.Addr
	ownID bool
}

// newResponder starts a responder on l.
func newResponder(l link, self raft.NodeID, label string, port int, noticed chan<- sighting) (*responder, error) {
	sockets, err := l.open()
	if len(sockets) == 0 {
		return nil, fmt.Errorf("announcing this device by mDNS on %s: %w", l.Name, err)
	}
	r := &responder{link: l, self: self, records: l.records(self, label, port), sockets: sockets, noticed: noticed}
	for _, s := range sockets {
		r.running.Go(func() { r.serve(s) })
	}
	return r, nil
}

// close sends a goodbye (§10.1) and closes the sockets.
func (r *responder) close() {
	goodbye := r.answer(0)
	for _, s := range r.sockets {
		_ = s.SetWriteDeadline(time.Now().Add(goodbyeTimeout))
		_, _ = s.WriteToUDP(goodbye, s.group) // after an error the records expire later
		s.Close()
	}
	r.running.Wait()
}

// serve announces the records, answers queries and notices the announcements of other devices,
// until s is closed.
func (r *responder) serve(s *socket) {
	packet := r.answer(otherTTL)
	var sent time.Time
	due := time.Now() // the time of the next multicast, or zero
	announced := 0
	for buf := make([]byte, maxPacket); ; {
		_ = s.SetReadDeadline(due)
		n, from, err := s.ReadFromUDPAddrPort(buf)
		now := time.Now()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case errors.Is(err, os.ErrDeadlineExceeded):
			_, _ = s.WriteToUDP(packet, s.group) // the next query causes the next attempt
			sent, due = now, time.Time{}
			if announced++; announced < firstAnnouncements {
				due = now.Add(multicastPause)
			}
			continue
		case err != nil || !r.link.contains(from.Addr()):
			continue // the sender is not on the local link (§11)
		}
		if isResponse(buf[:n]) && bytes.Contains(buf[:n], []byte(serviceLabel)) && !bytes.Equal(buf[:n], packet) {
			select {
			case r.noticed <- sighting{checksum(crc32.ChecksumIEEE(buf[:n])), from.Addr(), bytes.Contains(buf[:n], []byte(r.self))}:
			default: // a flood, which has caused a round already
			}
		}
		if due.IsZero() && r.isAsked(buf[:n]) {
			delay := minDelay + rand.N(maxDelay-minDelay)
			due = now.Add(max(delay, multicastPause-now.Sub(sent)))
		}
	}
}

func isResponse(packet []byte) bool {
	const responseBit = 1 << 7
	return len(packet) > 2 && packet[2]&responseBit != 0
}

// isAsked reports whether a packet is a query for a record of this device that the sender does not
// know yet.
func (r *responder) isAsked(packet []byte) bool {
	if isResponse(packet) {
		return false // saves decoding the answers of other devices, which most packets are
	}
	var q dns.Msg
	if q.Unpack(packet) != nil || q.Opcode != dns.OpcodeQuery {
		return false
	}
	for _, rr := range r.records {
		h := rr.Header()
		asked := slices.ContainsFunc(q.Question, func(q dns.Question) bool {
			return (q.Qtype == h.Rrtype || q.Qtype == dns.TypeANY) && strings.EqualFold(q.Name, h.Name)
		})
		known := asked && slices.ContainsFunc(q.Answer, func(a dns.RR) bool {
			return a.Header().Ttl >= h.Ttl/2 && dns.IsDuplicate(a, rr) // §7.1
		})
		if asked && !known {
			return true
		}
	}
	return false
}

// answer packs all records, with a TTL of at most maxTTL seconds.
func (r *responder) answer(maxTTL uint32) []byte {
	m := &dns.Msg{Compress: true}
	m.Response, m.Authoritative = true, true
	for _, rr := range r.records {
		rr = dns.Copy(rr)
		h := rr.Header()
		h.Ttl = min(h.Ttl, maxTTL)
		if h.Rrtype != dns.TypePTR { // other devices have PTR records of the same name
			h.Class |= cacheFlush
		}
		m.Answer = append(m.Answer, rr)
	}
	packet, err := m.Pack()
	if err != nil {
		panic("discovery: an answer did not encode: " + err.Error())
	}
	return packet
}

// records returns the records of this device for l. They have only the addresses on l, not those of
// other links.
func (l link) records(self raft.NodeID, label string, port int) []dns.RR {
	header := func(name string, kind uint16, ttl uint32) dns.RR_Header {
		return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
	}
	instance, host := instanceName(self), hostName(self)
	records := []dns.RR{
		&dns.PTR{Hdr: header(service, dns.TypePTR, otherTTL), Ptr: instance},
		&dns.PTR{Hdr: header(services, dns.TypePTR, otherTTL), Ptr: service},
		&dns.SRV{Hdr: header(instance, dns.TypeSRV, hostTTL), Port: uint16(port), Target: host},
		&dns.TXT{Hdr: header(instance, dns.TypeTXT, otherTTL), Txt: textRecord(label)},
	}
	for _, a := range l.addresses() {
		if a.Is4() {
			records = append(records, &dns.A{Hdr: header(host, dns.TypeA, hostTTL), A: a.AsSlice()})
		} else {
			records = append(records, &dns.AAAA{Hdr: header(host, dns.TypeAAAA, hostTTL), AAAA: a.AsSlice()})
		}
	}
	return records
}

// addresses returns at most maxAddrs addresses that neighbours on l can use. The IPv6 link-local
// ones come last. They serve a neighbour that shares no subnet with this device.
func (l link) addresses() []netip.Addr {
	var addrs, local []netip.Addr
	for _, p := range l.prefixes {
		switch a := p.Addr(); {
		case a.Is6() && a.IsLinkLocalUnicast():
			local = append(local, a)
		case !p.IsSingleIP(): // an address without a subnet has no neighbours
			addrs = append(addrs, a)
		}
	}
	addrs = append(addrs, local...)
	return addrs[:min(len(addrs), maxAddrs)]
}
