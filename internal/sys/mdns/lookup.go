package mdns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	// A host repeats an answer at most once a second (RFC 6762 §6), so askEvery is slightly longer.
	askEvery = 1100 * time.Millisecond
	// askFor has room for three questions.
	askFor = 2500 * time.Millisecond
	// gatherFor is the wait for the other IP version, whose answer may be 120 ms later (§6.3).
	gatherFor = 150 * time.Millisecond
	// maxSockets leaves out the last interfaces of a host with many containers.
	maxSockets = 32
	// maxAddrs limits the addresses of a name. Further ones are dropped.
	maxAddrs = 16
)

// Lookup asks all attached networks for the addresses of a host, and returns those of IPv4 first.
//
// It asks from port 5353, so that the answer goes to the group. A firewall that admits mDNS would
// drop an answer to any other port.
func Lookup(host string) ([]netip.Addr, error) {
	name := dns.Fqdn(host)
	question, err := (&dns.Msg{Question: []dns.Question{
		{Name: name, Qtype: dns.TypeA, Qclass: dns.ClassINET},
		{Name: name, Qtype: dns.TypeAAAA, Qclass: dns.ClassINET},
	}}).Pack()
	if err != nil {
		return nil, fmt.Errorf("encode the question: %w", err)
	}
	sockets, err := openAll()
	if err != nil {
		return nil, err
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), askFor)
	defer cancel()
	found := make(chan netip.Addr)
	for _, s := range sockets {
		defer s.Close()
		readers.Go(func() { s.readAddrs(ctx, name, found) })
	}
	addrs := gather(ctx, found, func() {
		for _, s := range sockets {
			_, _ = s.WriteToUDP(question, s.Group) // an error is like a lost packet
		}
	})
	if len(addrs) == 0 {
		return nil, errors.New("no device answers")
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs, nil
}

// gather calls ask until addresses arrive or ctx ends.
func gather(ctx context.Context, found <-chan netip.Addr, ask func()) (addrs []netip.Addr) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for len(addrs) < maxAddrs {
		select {
		case <-ctx.Done():
			return addrs
		case <-timer.C:
			if len(addrs) > 0 {
				return addrs
			}
			ask()
			timer.Reset(askEvery)
		case a := <-found:
			if !slices.Contains(addrs, a) {
				addrs = append(addrs, a)
				timer.Reset(gatherFor)
			}
		}
	}
	return addrs
}

// openAll fails only if no socket opens, because an interface may lack one IP version.
func openAll() ([]*Socket, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	const needed = net.FlagUp | net.FlagMulticast
	var sockets []*Socket
	failure := errors.New("no network interface has multicast")
	for _, i := range interfaces {
		if i.Flags&(needed|net.FlagPointToPoint) != needed || len(sockets) >= maxSockets {
			continue
		}
		for _, group := range Groups() {
			s, err := Open(i, group)
			if err != nil {
				failure = fmt.Errorf("listen on %s: %w", i.Name, err)
				continue
			}
			sockets = append(sockets, s)
		}
	}
	if len(sockets) == 0 {
		return nil, failure
	}
	return sockets, nil
}

// readAddrs passes on the addresses of a name until the socket is closed.
func (s *Socket) readAddrs(ctx context.Context, name string, found chan<- netip.Addr) {
	buf := make([]byte, MaxPacket)
	for {
		n, err := s.Read(buf)
		if err != nil {
			return
		}
		for _, a := range addrsIn(buf[:n], name, s.zone) {
			select {
			case found <- a:
			case <-ctx.Done():
				return
			}
		}
	}
}

// addrsIn returns the addresses of a name in a packet that arrived on the interface zone.
func addrsIn(packet []byte, name, zone string) (addrs []netip.Addr) {
	var m dns.Msg
	if m.Unpack(packet) != nil || !m.Response {
		return nil
	}
	for _, record := range slices.Concat(m.Answer, m.Extra) {
		// A TTL of 0 withdraws the address (§10.1).
		if h := record.Header(); h.Ttl == 0 || !strings.EqualFold(h.Name, name) {
			continue
		}
		switch a := addrOf(record); {
		case a.IsLinkLocalUnicast():
			addrs = append(addrs, a.WithZone(zone))
		case a.IsGlobalUnicast():
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// addrOf returns the zero address for a record of another type.
func addrOf(record dns.RR) netip.Addr {
	var ip net.IP
	switch r := record.(type) {
	case *dns.A:
		ip = r.A
	case *dns.AAAA:
		ip = r.AAAA
	}
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}
