package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
)

// These are the limits of one limited socket. They work like the limits of the main socket in limits.go, and come on
// top of them. A body that exceeds its limit is served alone.
const (
	// limitedSlots is the size of each lane. All grants together have half as many requests as the main socket.
	limitedSlots = maxRequests / 2 / access.MaxGrants
	// limitedConnections leaves room for status, health and refusals beside full lanes.
	limitedConnections = (int(lanes) + 1) * limitedSlots
	limitedBodyBytes   = 128 << 10
	limitedUploadBytes = 512 << 10
)

// ServeLimited answers the requests on l that a grant allows, whoever sends them. It runs beside Serve, and shuts down
// as gracefully when Serve does. The end of ctx revokes the grant: l and all its connections are closed at once.
func (s *Server) ServeLimited(ctx context.Context, l net.Listener, grant access.Grant) error {
	base, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	socket := newLimitedSocket(grant)
	server := s.httpServer(context.WithValue(base, socketKey{}, socket), s)
	served := make(chan error, 1)
	go func() { served <- server.Serve(s.newFairListener(peerListener{l}, socket)) }()
	select {
	case err := <-served:
		return fmt.Errorf("serve the socket %s: %w", l.Addr(), errors.Join(err, server.Close()))
	case <-ctx.Done():
	case <-s.stopping.Done():
		grace, cancel := context.WithTimeout(ctx, shutdownGrace)
		defer cancel()
		_ = server.Shutdown(grace) // Close ends what is left
	}
	err := server.Close()
	<-served
	if err != nil {
		return fmt.Errorf("close the socket %s: %w", l.Addr(), err)
	}
	return nil
}

// ListenLimited is Listen for a socket with mode 0666. Its directory decides who may connect.
func ListenLimited(path string) (net.Listener, error) {
	l, err := listen(path, openToAll)
	if err != nil {
		return nil, fmt.Errorf("make the socket %s: %w", path, err)
	}
	return l, nil
}

// openToAll gives a socket the mode 0666. It follows no symbolic link, because root in a container that mounts the
// directory can replace the socket with a link.
func openToAll(path string) error {
	f, err := os.OpenFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Mode().Type() != fs.ModeSocket {
		return errors.New("another program has replaced it")
	}
	return os.Chmod(fmt.Sprintf("/proc/self/fd/%d", f.Fd()), 0o666) // fchmod refuses O_PATH
}

// grantingNode is a Node that serves limited sockets.
type grantingNode interface {
	Access() api.Access
	// ReloadAccess returns when the sockets match the stored grants.
	ReloadAccess()
}

// limitedSockets tells the state of the limited sockets. A POST first applies the stored grants.
func (s *Server) limitedSockets(_ context.Context, req *request) (any, error) {
	node, ok := s.Node.(grantingNode)
	if !ok {
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "this agent has no limited sockets")
	}
	if req.r.Method == http.MethodPost {
		node.ReloadAccess()
	}
	return node.Access(), nil
}
