package agentsim

import (
	"context"
	"net"
	"net/http"
	"reflect"

	"github.com/edgeraft/edgeraft/app/client"
)

// socket is the listener of an agent. Its connections are pipes, which end with the power.
type socket struct {
	power     context.Context
	listening context.Context
	close     context.CancelFunc
	accepted  chan net.Conn
}

func newSocket(power context.Context) *socket {
	s := &socket{power: power, accepted: make(chan net.Conn)}
	s.listening, s.close = context.WithCancel(power)
	return s
}

func (s *socket) Addr() net.Addr { return &net.UnixAddr{Name: "simulated", Net: "unix"} }

func (s *socket) Close() error {
	s.close()
	return nil
}

func (s *socket) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.listening.Done():
		return nil, net.ErrClosed
	}
}

// dial also works on nil, which is an agent that has not started.
func (s *socket) dial() (net.Conn, error) {
	if s == nil {
		return nil, client.ErrUnreachable
	}
	program, agent := net.Pipe()
	select {
	case s.accepted <- agent:
		context.AfterFunc(s.power, func() { agent.Close() })
		return program, nil
	case <-s.listening.Done():
		return nil, client.ErrUnreachable
	}
}

// newClient returns the shipped client on another kind of connection. An exported option for that would have to stay
// in all later releases, so this function reaches into the client.
func newClient(dial func() (net.Conn, error)) *client.Client {
	c := client.New("simulated")
	inner := (*http.Client)(reflect.ValueOf(c).Elem().FieldByName("http").UnsafePointer())
	inner.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) { return dial() }
	return c
}
