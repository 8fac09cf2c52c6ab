package app

import (
	"net"
	"net/http"
	"os"
	"syscall"
)

// fromRoot reports whether the caller is root, or the user of the agent, who owns all the agent's data anyway. It is
// always false at a limited socket.
func (req *request) fromRoot() bool {
	peer, ok := req.r.Context().Value(http.LocalAddrContextKey).(peerAddr)
	return ok && req.grant() == nil && (peer.uid == 0 || int(peer.uid) == os.Geteuid())
}

// process returns the ID of the caller's process, or 0 if the agent cannot see it.
func (req *request) process() int32 {
	peer, _ := req.r.Context().Value(http.LocalAddrContextKey).(peerAddr)
	return peer.pid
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
	pid  int32
	conn *net.UnixConn
}

func (c peerConn) LocalAddr() net.Addr { return c.addr }

func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if local, ok := conn.(*net.UnixConn); ok {
		if cred, ok := peerCredentials(local); ok {
			return peerConn{local, peerAddr{local.LocalAddr(), cred.Uid, cred.Pid, local}}, nil
		}
	}
	return conn, err
}

func peerCredentials(conn *net.UnixConn) (cred *syscall.Ucred, ok bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, false
	}
	var refusal error
	err = raw.Control(func(fd uintptr) {
		cred, refusal = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	return cred, err == nil && refusal == nil
}
