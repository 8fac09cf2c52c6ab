package silence

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// descriptorOf returns a socket that stays open until the end of the test.
func descriptorOf(t *testing.T, conn net.Conn) int {
	file, err := conn.(*net.TCPConn).File()
	must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return int(file.Fd())
}

// awaitProbes waits until a connection has a number of unanswered keepalive probes.
func awaitProbes(t *testing.T, socket int, probes uint8) {
	t.Helper()
	for range time.Tick(10 * time.Millisecond) { // the kernel has no event for it
		info, err := unix.GetsockoptTCPInfo(socket, unix.IPPROTO_TCP, unix.TCP_INFO)
		must(t, err)
		if info.State != unix.BPF_TCP_ESTABLISHED {
			t.Fatal("the kernel has ended the connection")
		}
		if info.Probes == probes {
			return
		}
	}
}

func TestConnectionThatHasSentItsLastProbeOutlastsThePause(t *testing.T) {
	testenv.Root(t) // for the socket filter
	listener := listen(t, "127.0.0.1")
	conn, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	defer conn.Close()
	own := descriptorOf(t, conn)
	peer := descriptorOf(t, accept(t, listener))

	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	must(t, unix.SetsockoptSockFprog(peer, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll))
	must(t, conn.(*net.TCPConn).SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Hour, Count: 1}))
	awaitProbes(t, own, 1)

	must(t, unix.SetsockoptInt(peer, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0))
	must(t, postponeKeepAlive(own))
	awaitProbes(t, own, 0)
}
