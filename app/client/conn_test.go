package client

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

type countingConn struct {
	net.Conn
	writes *atomic.Int32
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// The shortcut relies on the readers that net/http passes, which a release of Go may change.
func TestLongBodyTakesOneWriteAfterTheHeader(t *testing.T) {
	want := bytes.Repeat([]byte("0123456"), api.MaxRelayBytes/7)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, want) {
			t.Errorf("another body has arrived, with %d of %d bytes: %v", len(got), len(want), err)
		}
	}))
	defer server.Close()
	var writes atomic.Int32
	c := New("")
	defer c.Close()
	c.http.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		return bulkConn{countingConn{conn, &writes}}, err
	}
	if _, err := c.CallProgram(t.Context(), "name", "topic", "device", want); err != nil || writes.Load() > 2 {
		t.Errorf("the call took %d writes: %v", writes.Load(), err)
	}
}
