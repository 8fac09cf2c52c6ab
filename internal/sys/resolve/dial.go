package resolve

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// headStart is the time after which the next address is tried beside a silent one (RFC 8305 §5).
const headStart = 250 * time.Millisecond

// Dial opens a TCP connection to the first address that accepts it. addrs is a result of Host. The
// connection has no TCP keep-alive, which would cost a metered link two packets every 15 s.
func Dial(ctx context.Context, addrs []netip.Addr, port string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: -1}
	return race(ctx, addrs, func(ctx context.Context, a netip.Addr) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", net.JoinHostPort(a.String(), port))
	})
}

// race returns the first connection, or the error of the first address.
func race(ctx context.Context, addrs []netip.Addr, dial func(context.Context, netip.Addr) (net.Conn, error)) (net.Conn, error) {
	if len(addrs) == 1 {
		return dial(ctx, addrs[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first net.Conn
	var firstErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		first, firstErr = dial(ctx, addrs[0])
		if firstErr == nil {
			cancel()
		}
	}()
	select {
	case <-done:
		if firstErr == nil {
			return first, nil
		}
	case <-time.After(headStart):
	}
	other, err := race(ctx, successors(addrs), dial)
	if err == nil {
		cancel()
	}
	<-done
	if err != nil {
		return first, firstErr
	}
	if firstErr == nil {
		first.Close()
	}
	return other, nil
}

// successors returns the addresses after the first, and begins with one of the other IP version. So many
// addresses of a broken version cannot use up the deadline.
func successors(addrs []netip.Addr) []netip.Addr {
	rest := addrs[1:]
	i := max(slices.IndexFunc(rest, func(a netip.Addr) bool { return a.Is4() != addrs[0].Is4() }), 0)
	return slices.Concat(rest[i:i+1], rest[:i], rest[i+1:])
}
