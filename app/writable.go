package app

import (
	"net/http"
	"time"

	"golang.org/x/sys/unix"
)

// awaitWritable waits until the socket takes watchPiece bytes without blocking, or until writeTimeout
// has passed. Linux calls a Unix socket writable while three quarters of its buffer are free, which has
// 208 KiB by default. On other connections awaitWritable returns at once.
func (req *request) awaitWritable() error {
	peer, ok := req.r.Context().Value(http.LocalAddrContextKey).(peerAddr)
	if !ok {
		return nil
	}
	raw, err := peer.conn.SyscallConn()
	if err != nil {
		return err
	}
	if err := req.control.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	return raw.Write(func(fd uintptr) bool {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
		return n > 0 || err != nil
	})
}
