package app

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

type connOfProcess struct {
	net.Conn
	pid int32
}

func (c connOfProcess) LocalAddr() net.Addr { return peerAddr{pid: c.pid} }

func TestConnectionsOfOneProcessKeepNoOtherOut(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const greedy, modest = 1, 2
		inner := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
		s := New(Config{})
		l := s.newFairListener(inner, &apiSocket{connections: newPool(quota{1, fair.Pool{Reserve: 1, Factor: 1}})})
		connect := func(pid int32) net.Conn {
			ours, theirs := net.Pipe()
			inner.conns <- connOfProcess{theirs, pid}
			return ours
		}
		accept := func(pid int32) net.Conn {
			conn, err := l.Accept()
			if err != nil || conn.LocalAddr().(peerAddr).pid != pid {
				t.Fatalf("want a connection of process %d: %v", pid, err)
			}
			return conn
		}
		expectClosed := func(conn net.Conn) {
			if _, err := io.ReadAll(conn); err != nil {
				t.Error(err)
			}
		}
		connect(greedy)
		first := accept(greedy)
		var waiting net.Conn
		for range maxWaitingConnections {
			waiting = connect(greedy)
			synctest.Wait()
		}
		expectClosed(connect(greedy))
		<-time.After(2 * refusalShownFor)
		if reason, _ := s.Refusal(); !strings.Contains(reason, "the process 1 ") {
			t.Errorf("the finding is %q", reason)
		}
		connect(modest)
		accept(modest).Close()
		first.Close()
		accept(greedy)
		l.Close()
		expectClosed(waiting)
	})
}

func TestIdleConnectionsLeavePlaces(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	// With these places taken, the first connection reaches the limit of keptAlive, and the second exceeds it.
	s.server.main.connections.tryTake(caller{}, maxRequests-1)
	for _, closes := range []bool{false, true} {
		conn := s.dial("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
		defer conn.Close()
		if got, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || got.Close != closes {
			t.Fatalf("%+v, %v; want Close=%v", got, err, closes)
		}
	}
}

func TestUnreadBytesKeepTheirRoom(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	places := s.server.main.connections
	s.expect("PUT /v1/kv/a "+strings.Repeat("x", 100), 200, "")
	eventually(t, "the put has ended", func() bool { return places.inUse() == 0 })
	conn := s.dial("GET /v1/kv/a HTTP/1.0\r\n\r\n")
	defer conn.Close()
	raw, _ := conn.(*net.UnixConn).SyscallConn()
	eventually(t, "the agent hangs up", func() (hungUp bool) {
		_ = raw.Control(func(fd uintptr) {
			n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0)
			hungUp = n > 0
		})
		return hungUp
	})
	if places.inUse() != 1 || s.server.budget.buffers.inUse() != 1 {
		t.Error("the kernel holds an answer that no account has")
	}
	if all, err := io.ReadAll(conn); err != nil || len(all) < 100 {
		t.Errorf("%d bytes, %v", len(all), err)
	}
	eventually(t, "the room is free", func() bool { return places.inUse() == 0 })
}

func TestSlowWatchOnANarrowBufferOutlastsTheTimeout(t *testing.T) {
	testenv.Slow(t)
	s := serve(t, limits{}, historyBytes)
	s.server.budget.buffers.tryTake(caller{}, s.server.budget.buffers.total())
	s.expect("PUT /v1/kv/large "+strings.Repeat("x", 60_000), 200, "")
	_, lines := s.lines("/v1/watch")
	const events = 150
	for range events {
		s.expect("PUT /v1/kv/a x", 200, "")
	}
	_, end := s.stall(1, "GET /v1/kv/large HTTP/1.0\r\n\r\n")
	defer end()
	eventually(t, "a later reader has timed out", func() bool { return s.server.main.slots[requestLane].inUse() == 0 })
	for i := range events {
		if next(t, lines) == "" {
			t.Fatalf("the watch ends after %d events", i)
		}
	}
}
