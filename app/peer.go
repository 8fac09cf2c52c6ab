package app

import (
	"net"
	"net/http"
	"os"
	"syscall"
)

// fromRoot reports whether the caller is root, or the user of the agent, who owns all its data anyway.
func (req *request) fromRoot() bool {
	peer, ok := req.r.Context().Value(http.LocalAddrContextKey).(peerAddr)
	return ok && (peer.uid == 0 || int(peer.uid) == os.Geteuid())
}

// peerListener notes the user of each caller. The user travels with the local address, which passes
// through the wrappers of a connection and reaches each request.
type peerListener struct{ net.Listener }

type peerConn struct {
	*net.UnixConn
	addr peerAddr
}

type peerAddr struct {
	net.Addr
	uid  uint32
	conn *net.UnixConn
}

func (c peerConn) LocalAddr() net.Addr { return c.addr }

func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if local, ok := conn.(*net.UnixConn); ok {
		if uid, ok := peerUser(local); ok {
			return peerConn{local, peerAddr{local.LocalAddr(), uid, local}}, nil
		}
	}
	return conn, err
}

func peerUser(conn *net.UnixConn) (uid uint32, ok bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, false
	}
	err = raw.Control(func(fd uintptr) {
		if cred, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
			uid = cred.Uid
			ok = true
		}
	})
	return uid, ok && err == nil
}
