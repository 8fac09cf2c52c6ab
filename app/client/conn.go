package client

import (
	"io"
	"net"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
)

// bulkConn sends a relayed call with one write. net/http would write 32 KiB at a time, and wake the agent for each part.
type bulkConn struct{ net.Conn }

// ReadFrom gets a body of known length from net/http as an io.LimitedReader.
func (c bulkConn) ReadFrom(r io.Reader) (int64, error) {
	body, ok := r.(*io.LimitedReader)
	if !ok || body.N <= 0 {
		return io.Copy(c.Conn, r)
	}
	buffer := bulk.Get(int(min(body.N, api.MaxRelayBytes)))
	defer bulk.Put(buffer)
	return io.CopyBuffer(c.Conn, body, buffer)
}
