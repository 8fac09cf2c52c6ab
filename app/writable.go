package app

import (
	"errors"
	"net/http"
	"time"

	"golang.org/x/sys/unix"
)

// awaitWritable waits until the socket takes a piece without blocking, or until the timeout
// has passed. Linux calls a Unix socket writable while three quarters of its buffer are free.
// On other connections awaitWritable returns at once.
func (req *request) awaitWritable(timeout time.Duration) error {
	peer, ok := req.r.Context().Value(http.LocalAddrContextKey).(peerAddr)
	if !ok {
		return nil
	}
	raw, err := peer.conn.SyscallConn()
	if err != nil {
		return err
	}
	if err := req.control.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	return raw.Write(func(fd uintptr) bool {
		for {
			n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
			if !errors.Is(err, unix.EINTR) {
				return n > 0 || err != nil
			}
		}
	})
}
