package app

import (
	"io"
	"net"
	"testing"
	"testing/synctest"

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
		l := newFairListener(inner, quota{limit: 1, reserve: 1, small: 1})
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
		connect(modest)
		accept(modest).Close()
		first.Close()
		accept(greedy)
		l.Close()
		expectClosed(waiting)
	})
}
