package discovery

import (
	"errors"
	"fmt"
	"net"

	"github.com/miekg/dns"

	"github.com/edgeraft/edgeraft/internal/sys/mdns"
)

const (
	// maxPacket is the longest mDNS packet (RFC 6762 §17), in bytes.
	maxPacket = mdns.MaxPacket
)

// socket sends and receives packets of the mDNS group of one IP version on one link.
type socket struct {
	*net.UDPConn
	group *net.UDPAddr
}

// ask sends a query for PTR records to the group. An error has the same effect as a lost packet.
func (s *socket) ask(names ...string) {
	q := &dns.Msg{}
	for _, name := range names {
		q.Question = append(q.Question, dns.Question{Name: name, Qtype: dns.TypePTR, Qclass: dns.ClassINET})
	}
	if packet, err := q.Pack(); err == nil {
		_, _ = s.WriteToUDP(packet, s.group)
	}
}

// open opens a socket for each IP version for which l has an address. The error describes the
// sockets that could not be opened, so both results may be set.
func (l link) open() ([]*socket, error) {
	var sockets []*socket
	var errs []error
	for _, ip := range mdns.Groups() {
		if !l.has(ip.Is4()) {
			continue
		}
		s, err := mdns.Open(l.Interface, ip)
		if err != nil {
			errs = append(errs, fmt.Errorf("listen for mDNS on %s at %s: %w", l.Name, ip, err))
			continue
		}
		sockets = append(sockets, &socket{s.UDPConn, s.Group})
	}
	return sockets, errors.Join(errs...)
}
