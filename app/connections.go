package app

import (
	"context"
	"net"
	"sync"
)

// fairListener limits the open connections by a pool. It accepts each one at once, to learn whose it is: in the
// kernel's queue, a renewal would stand behind the connections of a program that has too many.
type fairListener struct {
	net.Listener
	open     *pool
	waiting  chan struct{} // a slot for each connection that waits for open
	admitted chan admission
	closed   context.Context
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
}

// admission is a result of Accept.
type admission struct {
	conn net.Conn
	err  error
}

// countedConn is a connection with its place in the pool.
type countedConn struct {
	net.Conn
	place *claim
}

func (c countedConn) Close() error {
	defer c.place.free()
	return c.Conn.Close()
}

func newFairListener(inner net.Listener, q quota) *fairListener {
	l := &fairListener{Listener: inner, open: newPool(q), waiting: make(chan struct{}, maxWaitingConnections), admitted: make(chan admission)}
	l.closed, l.cancel = context.WithCancel(context.Background())
	l.tasks.Go(l.acceptAll)
	return l
}

func (l *fairListener) acceptAll() {
	for l.closed.Err() == nil {
		conn, err := l.Listener.Accept()
		if err != nil {
			l.deliver(admission{err: err})
			continue
		}
		l.admit(conn)
	}
}

func (l *fairListener) admit(conn net.Conn) {
	peer, _ := conn.LocalAddr().(peerAddr)
	who := caller{process: peer.pid}
	if place := l.open.tryTake(who, 1); place != nil {
		l.deliver(admission{conn: countedConn{conn, place}})
		return
	}
	if !acquire(l.waiting) {
		_ = conn.Close() // nothing was read or written
		return
	}
	l.tasks.Go(func() {
		defer release(l.waiting)
		place, err := l.open.take(l.closed, who, 1)
		if err != nil {
			_ = conn.Close()
			return
		}
		l.deliver(admission{conn: countedConn{conn, place}})
	})
}

func (l *fairListener) deliver(a admission) {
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
