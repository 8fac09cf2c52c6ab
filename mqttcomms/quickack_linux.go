package mqttcomms

import (
	"crypto/tls"
	"io"
	"net"
	"syscall"
)

// quickAcks returns a reader of c that acknowledges each TCP segment at once. By default Mosquitto holds
// a message back until the one before is acknowledged (Nagle), for which Linux takes up to 40 ms.
func quickAcks(c net.Conn) io.Reader {
	inner := c
	if web, ok := inner.(webSocket); ok {
		inner = web.Conn
	}
	if secure, ok := inner.(*tls.Conn); ok {
		inner = secure.NetConn()
	}
	if tcp, ok := inner.(*net.TCPConn); ok {
		if socket, err := tcp.SyscallConn(); err == nil {
			return quickAckReader{c, socket}
		}
	}
	return c
}

type quickAckReader struct {
	io.Reader
	socket syscall.RawConn
}

// Read sets the option each time, because it does not last (tcp(7)). A failure only costs time.
func (r quickAckReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	_ = r.socket.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1) })
	return n, err
}
