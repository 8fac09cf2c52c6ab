package resolve

import (
	"context"
	"net/netip"
	"slices"
)

// Attempt talks to a server at one of addrs. It returns the address at which the expected kind of server
// has answered, also with a refusal. Otherwise it returns the zero address and an error.
type Attempt func(addrs []netip.Addr) (netip.Addr, error)

// Reach makes an attempt with the result of Host. If no server answers there, it makes another at the
// address of the last success, because a name server can be wrong, as behind a captive portal.
// The error is that of the first attempt.
func Reach(ctx context.Context, host string, attempt Attempt) error {
	return process.reach(ctx, host, attempt)
}

func (r *resolver) reach(ctx context.Context, host string, attempt Attempt) error {
	addrs, err := r.host(ctx, host)
	if err != nil {
		return err
	}
	answered, err := attempt(addrs)
	if err == nil {
		r.setProven(host, answered)
		return nil
	}
	if answered.IsValid() {
		return err
	}
	proven := r.known(host).proven
	if !proven.IsValid() || slices.Contains(addrs, proven) {
		return err
	}
	if _, again := attempt([]netip.Addr{proven}); again != nil {
		return err
	}
	return nil
}

func (r *resolver) setProven(host string, a netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.names[host]; e != nil {
		e.proven = a
	}
}
