// Package knock tells whether a host is on and can be reached. A knock is an attempt to open a TCP connection.
// The other kernel refuses it without the help of any process, and the caller needs no rights.
package knock

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// Answers reports whether a host accepts or refuses a connection within a time. A firewall may drop it.
func Answers(ctx context.Context, door netip.AddrPort, within time.Duration) bool {
	conn, err := (&net.Dialer{Timeout: within}).DialContext(ctx, "tcp", door.String())
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}
