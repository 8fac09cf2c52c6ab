package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Dial opens a TCP connection to a numeric address, as a program on device i would.
func (n *Network) Dial(ctx context.Context, i int, address string) (net.Conn, error) {
	return inNamespace(n, i, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp4", address) })
}

// inNamespace opens a socket in the namespace of device i. The thread returns to its own namespace and lives on,
// because its end would kill each Process that was started on it.
func inNamespace[S any](n *Network, i int, open func() (S, error)) (none S, _ error) {
	space, err := os.Open("/run/netns/" + n.Namespace(i))
	if err != nil {
		return none, err
	}
	defer space.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return none, err
	}
	defer home.Close()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		return none, fmt.Errorf("enter the network of device %d: %w", i, err)
	}
	socket, err := open()
	if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(fmt.Errorf("leave the network of device %d: %w", i, err)) // any goroutine could get this thread
	}
	return socket, err
}
