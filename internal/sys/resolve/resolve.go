// Package resolve turns every configured host name into addresses.
//
// A lookup belongs to the process, and not to its caller. So it takes the time that resolv.conf needs
// to get past a dead name server, and a caller with a shorter deadline gets the result at its next call.
package resolve

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/mdns"
)

const (
	// patience is the time that a healthy name server needs at most. After it, the last good
	// addresses are used, and mDNS is asked.
	patience = time.Second
	// reuseFor is the time for which the result of a lookup, also a failure, serves further calls. A broker that is
	// down is tried several times a second.
	reuseFor = 5 * time.Second
	// maxNames exceeds the names that the settings can hold. Further names are not remembered.
	maxNames = 256
)

var process = resolver{system: askSystem, multicast: mdns.Lookup, names: map[string]*entry{}}

// Host returns at least one address of a name or of an IP address, or an error that wraps a *net.DNSError.
//
// It asks /etc/hosts and DNS, and for a name in .local also mDNS. The first two have precedence, because
// some sites serve .local by DNS. If the lookup fails or is slow, Host returns the last good addresses.
// A result that is a few seconds old is used again.
func Host(ctx context.Context, host string) ([]netip.Addr, error) {
	return process.host(ctx, host)
}

// Failure returns why the name in a host:port has no address at present. It starts no lookup, and
// returns nil before the first one.
func Failure(address string) error {
	host, _, _ := net.SplitHostPort(address) // a malformed address was never looked up
	return process.failure(host)
}

// askSystem has no deadline besides those of resolv.conf. LookupNetIP would drop the zone of an address.
func askSystem(host string) ([]netip.Addr, error) {
	found, err := net.DefaultResolver.LookupIPAddr(context.Background(), host)
	var addrs []netip.Addr
	for _, ip := range found {
		if a, ok := netip.AddrFromSlice(ip.IP); ok {
			addrs = append(addrs, a.Unmap().WithZone(ip.Zone))
		}
	}
	return addrs, err
}

type resolver struct {
	system, multicast func(host string) ([]netip.Addr, error)

	mu    sync.Mutex // also guards the entries
	names map[string]*entry
}

// entry is what the process knows about one name.
type entry struct {
	addrs  []netip.Addr // the last good ones
	err    error        // of the last lookup
	ended  time.Time    // when the last lookup ended
	proven netip.Addr   // of the last success of Reach
	// ready is closed when callers need not wait for the running lookup. It is nil while none runs.
	ready chan struct{}
}

func (r *resolver) host(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	e, ready := r.begin(host)
	if ready != nil {
		select {
		case <-ready:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(e.addrs), e.failure(host, ctx.Err())
}

func (r *resolver) failure(host string) error {
	e := r.known(host)
	if e.ready == nil && e.err == nil {
		return nil
	}
	return e.failure(host, nil)
}

// failure returns why there is no address. cause is why the caller waits no longer, or nil.
func (e entry) failure(host string, cause error) error {
	switch {
	case len(e.addrs) > 0:
		return nil
	case e.err != nil:
		return e.err
	}
	return &net.DNSError{Name: host, Err: "no name server has answered", UnwrapErr: cause, IsTimeout: true}
}

// known returns a copy of the entry of a name. It is empty before the first lookup.
func (r *resolver) known(host string) entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.names[host]; e != nil {
		return *e
	}
	return entry{}
}

// begin starts a lookup unless one runs, or has just ended. In the second case the channel is nil.
func (r *resolver) begin(host string) (*entry, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.names[host]
	if e == nil {
		e = &entry{}
	}
	if len(r.names) < maxNames {
		r.names[host] = e
	}
	if e.ready == nil && time.Since(e.ended) >= reuseFor {
		e.ready = make(chan struct{})
		go r.refresh(host, e, e.ready)
	}
	return e, e.ready
}

// refresh runs one lookup, and stores its result.
func (r *resolver) refresh(host string, e *entry, ready chan struct{}) {
	release := sync.OnceFunc(func() { close(ready) })
	defer release()
	meanwhile := func(addrs []netip.Addr) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(e.addrs) == 0 {
			e.addrs = addrs
		}
		if len(e.addrs) > 0 {
			release()
		}
	}
	slow := time.AfterFunc(patience, func() { meanwhile(nil) })
	defer slow.Stop()
	addrs, err := r.lookUp(host, meanwhile)

	r.mu.Lock()
	defer r.mu.Unlock()
	e.ready = nil
	e.ended = time.Now()
	e.err = err
	if err == nil {
		e.addrs = addrs
	}
}

// lookUp asks the sources in their order. If the system is slow, meanwhile gets the answer of mDNS.
func (r *resolver) lookUp(host string, meanwhile func([]netip.Addr)) ([]netip.Addr, error) {
	if !isLocal(host) {
		return r.system(host)
	}
	multicast := sync.OnceValues(func() ([]netip.Addr, error) { return r.multicast(host) })
	early := time.AfterFunc(patience, func() {
		addrs, _ := multicast() // its error counts only if the system fails, too
		meanwhile(addrs)
	})
	addrs, systemErr := r.system(host)
	early.Stop()
	if systemErr == nil {
		return addrs, nil
	}
	addrs, err := multicast()
	if err != nil {
		return nil, fmt.Errorf("%w; by mDNS: %w", systemErr, err)
	}
	return addrs, nil
}

func isLocal(host string) bool {
	return strings.HasSuffix(strings.TrimSuffix(strings.ToLower(host), "."), ".local")
}
