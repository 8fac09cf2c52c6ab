package comms

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/resolve"
)

// seeds has the configured addresses and those from before the restart. Names are resolved in the
// background if the addresses are needed and the last lookup is too old.
type seeds struct {
	logger *slog.Logger
	lookUp func(ctx context.Context, host string) ([]netip.Addr, error)

	mu   sync.Mutex
	list []*seed
}

// seed is one configured address or name.
type seed struct {
	host    string
	port    uint16
	addrs   []netip.AddrPort // of a name at most maxSeedAddrs
	name    bool             // host is a name and not an address
	failing bool             // the last lookup failed
	next    time.Time        // of the next lookup
}

// newSeeds parses texts of the form "host:port". It does not resolve names.
func newSeeds(texts []string, logger *slog.Logger) (*seeds, error) {
	if len(texts) > maxSeeds {
		return nil, fmt.Errorf("%d peers are configured, the limit is %d; a few suffice, the others are learned from them", len(texts), maxSeeds)
	}
	s := &seeds{logger: logger, lookUp: resolve.Host}
	for _, text := range texts {
		host, portText, err := net.SplitHostPort(text)
		if err != nil {
			return nil, fmt.Errorf("peer %q: %w; write it like device.local:7521", text, err)
		}
		port, err := strconv.ParseUint(portText, 10, 16)
		if err != nil || port == 0 || host == "" {
			return nil, fmt.Errorf("peer %q: it needs a host and a port from 1 to 65535, like device.local:7521", text)
		}
		entry := &seed{host: host, port: uint16(port)}
		if ip, err := netip.ParseAddr(host); err == nil {
			if a, ok := usableAddr(netip.AddrPortFrom(ip, entry.port)); ok {
				entry.addrs = []netip.AddrPort{a}
			}
		} else {
			entry.name = true
		}
		s.list = append(s.list, entry)
	}
	return s, nil
}

// appendTo appends the known addresses to dst. It never blocks. If a lookup is due, it starts
// one with spawn for later calls.
func (s *seeds) appendTo(ctx context.Context, dst []netip.AddrPort, now time.Time, spawn func(func())) []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, entry := range s.list {
		dst = append(dst, entry.addrs...)
		if entry.name && !now.Before(entry.next) {
			entry.next = now.Add(jitter(resolvePause))
			spawn(func() { s.resolve(ctx, entry) })
		}
	}
	return dst
}

// again makes a lookup of all names due.
func (s *seeds) again() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, entry := range s.list {
		entry.next = time.Time{}
	}
}

// resolve looks up the name of a seed once.
func (s *seeds) resolve(ctx context.Context, entry *seed) {
	ips, err := s.lookUp(ctx, entry.host)
	if ctx.Err() != nil {
		return
	}
	var addrs []netip.AddrPort
	for _, ip := range ips {
		if a, ok := usableAddr(netip.AddrPortFrom(ip, entry.port)); ok && len(addrs) < maxSeedAddrs {
			addrs = append(addrs, a)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(addrs) > 0:
		entry.addrs, entry.failing = addrs, false
	case !entry.failing: // the old addresses stay, so a failure of the name server has no effect
		entry.failing = true
		s.logger.Warn("a configured peer's name has no address; it is tried again", "peer", entry.host, "error", err)
	}
}
