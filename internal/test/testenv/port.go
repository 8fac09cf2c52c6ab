package testenv

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
)

// These ports lie below the default of net.ipv4.ip_local_port_range, so Linux gives none of them to a socket that
// binds port 0 or connects.
const (
	firstPort = 20000
	portCount = 32768 - firstPort
)

// Port reserves a port for TCP and UDP until the end of the test. It is for a port that is bound later or repeatedly,
// or that must stay closed. A port that the kernel has chosen may go to any other socket as soon as it is closed.
func Port(t testing.TB) int {
	t.Helper()
	return portFrom(t, rand.IntN(portCount)) // the port of the last test may still get packets
}

// Address returns 127.0.0.1 with a Port.
func Address(t testing.TB) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", Port(t))
}

func portFrom(t testing.TB, offset int) int {
	t.Helper()
	for i := range portCount {
		port := firstPort + (offset+i)%portCount
		err := reserve(t, port)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			t.Fatalf("reserve port %d: %v", port, err)
		}
		return port
	}
	t.Fatalf("reserve a port: all %d ports from %d on are in use", portCount, firstPort)
	return 0
}

// reserve excludes the tests of all processes with an abstract Unix socket, which has the scope of a port and ends
// with its process. Then it checks that no other program listens.
func reserve(t testing.TB, port int) error {
	lock, err := net.Listen("unix", fmt.Sprintf("@edgeraft-test-port-%d", port))
	if err != nil {
		return err
	}
	t.Cleanup(func() { lock.Close() })

	// A child that another test forks now would keep the probes open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	address := fmt.Sprintf(":%d", port)
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	return udp.Close()
}
