package app

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// fairListener limits the open connections of a socket. It accepts each connection at once, to learn who the caller is.
// In the kernel's queue, a renewal would wait behind the connections of a program that has too many.
type fairListener struct {
	net.Listener
	socket  *apiSocket
	buffers *pool
	refused *lastRefusal
	// waiting has an element for each accepted connection that waits for a place in socket.connections.
	waiting  chan struct{}
	admitted chan acceptResult
	closed   context.Context
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
}

// acceptResult is what one call of Accept returns.
type acceptResult struct {
	conn net.Conn
	err  error
}

func (s *Server) newFairListener(inner net.Listener, socket *apiSocket) *fairListener {
	l := &fairListener{
		Listener: inner, socket: socket, buffers: s.budget.buffers, refused: &s.refused,
		waiting: make(chan struct{}, maxWaitingConnections), admitted: make(chan acceptResult),
	}
	l.closed, l.cancel = context.WithCancel(context.Background())
	l.tasks.Go(l.acceptAll)
	return l
}

func (l *fairListener) acceptAll() {
	for l.closed.Err() == nil {
		conn, err := l.Listener.Accept()
		if err != nil {
			l.deliver(acceptResult{err: err})
			continue
		}
		l.admit(conn)
	}
}

func (l *fairListener) admit(conn net.Conn) {
	peer, _ := conn.LocalAddr().(peerAddr)
	who := l.socket.callerOf(peer.pid)
	switch place := l.socket.connections.tryTake(who, 1); {
	case place != nil:
		l.open(conn, place)
	case l.socket.grant != nil:
		// All connections of a limited socket count as one caller, so the later ones can stay in the kernel's queue.
		l.awaitPlace(conn, who)
	case acquire(l.waiting):
		l.tasks.Go(func() {
			defer release(l.waiting)
			l.awaitPlace(conn, who)
		})
	default:
		// Too many connections wait already. Nothing was read or written, so an error of Close does not matter.
		_ = conn.Close()
	}
}

func (l *fairListener) awaitPlace(conn net.Conn, who caller) {
	waiting, stop := context.WithCancel(l.closed)
	l.tasks.Go(func() { l.reportWait(waiting, who) })
	place, err := l.socket.connections.take(l.closed, who, 1)
	stop()
	if err != nil {
		_ = conn.Close()
		return
	}
	l.open(conn, place)
}

// reportWait shows a long wait in the status until ctx ends, because no answer can tell the program why it waits.
func (l *fairListener) reportWait(ctx context.Context, who caller) {
	for clock.Sleep(ctx, callTimeout) {
		full := fmt.Errorf("%v gets no further connection, because too many are open or have unread answers; close them", who)
		l.refused.note("connections", full, "sudo ss -xp   (to find the program with the most connections)")
	}
}

func (l *fairListener) open(conn net.Conn, place *claim) {
	peer, _ := conn.LocalAddr().(peerAddr)
	c := &connection{
		Conn: conn, unix: peer.conn, place: place, serving: l.closed,
		buffer:    l.buffers.tryTake(place.caller, 1),
		keepAlive: l.socket.connections.inUse() <= l.socket.keptAlive,
	}
	c.sizeBuffer()
	l.deliver(acceptResult{conn: c})
}

func (l *fairListener) deliver(a acceptResult) {
	select {
	case l.admitted <- a:
	case <-l.closed.Done():
		if a.conn != nil {
			_ = a.conn.Close()
		}
	}
}

// Accept implements net.Listener.
func (l *fairListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.admitted:
		return a.conn, a.err
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It also closes the connections that wait.
func (l *fairListener) Close() error {
	l.cancel()
	defer l.tasks.Wait()
	return l.Listener.Close()
}
