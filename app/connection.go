package app

import (
	"context"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// connection is an accepted connection, with its claims on the pools of connections and of buffers.
//
// The kernel charges the agent for what a caller has not read, even after the agent has closed its end. So only some
// connections get a wide buffer, and each connection keeps its claims until those bytes are gone.
type connection struct {
	net.Conn
	// unix is nil if the connection is not a Unix socket.
	unix  *net.UnixConn
	place *claim
	// buffer is the claim on a wide buffer, or nil if the buffer is narrow.
	buffer *claim
	// keepAlive means that the connection may carry several requests.
	keepAlive bool
	// serving ends when the listener is closed.
	serving context.Context
	closing sync.Once
}

// connectionKey is the key of the connection in the context of a request.
type connectionKey struct{}

// connection returns the connection of the request, or nil if another HTTP server has accepted the request.
func (req *request) connection() *connection {
	c, _ := req.r.Context().Value(connectionKey{}).(*connection)
	return c
}

// pieceBytes returns how much the socket of the request takes at once when it is writable.
func (req *request) pieceBytes() int {
	if c := req.connection(); c != nil && c.buffer == nil {
		return narrowPiece
	}
	return maxPiece
}

// sizeBuffer sets the size of the kernel's send buffer. Linux calls a socket writable until a quarter of the buffer is
// used, and the rest must hold one piece.
func (c *connection) sizeBuffer() {
	if c.unix == nil {
		return
	}
	size := wideBuffer
	if c.buffer == nil {
		size = narrowBuffer
	}
	// Linux doubles the given size. A failure shows at the first read or write.
	_ = c.unix.SetWriteBuffer(size / 2)
}

// Close implements net.Conn. The caller sees the end at once.
func (c *connection) Close() error {
	c.closing.Do(func() {
		if c.unread() == 0 {
			c.release()
			return
		}
		// These two calls fail only if the caller has gone.
		_ = c.unix.CloseRead()
		_ = c.unix.CloseWrite()
		go c.linger()
	})
	return nil
}

// linger releases the connection once the caller has read everything. It has to poll, because a socket that is shut
// down reports no further events.
func (c *connection) linger() {
	defer c.release()
	for pause := time.Millisecond; c.unread() > 0; pause = min(2*pause, time.Second) {
		if !clock.Sleep(c.serving, pause) {
			return
		}
	}
}

func (c *connection) release() {
	_ = c.Conn.Close() // nothing more is sent
	c.buffer.free()
	c.place.free()
}

// unread returns the number of bytes that the kernel holds for the caller, or 0 if that number is unknown.
func (c *connection) unread() (bytes int) {
	if c.unix == nil {
		return 0
	}
	raw, err := c.unix.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { bytes, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	return bytes
}
