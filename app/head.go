package app

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"strings"
)

// maxHeadParts limits the fields of a request's header, and the parameters of its query. Their bytes say little
// about the cost: a field of 5 bytes takes 100 when it is parsed.
const maxHeadParts = 100

// Read implements net.Conn. It stops net/http from parsing on in a header with too many lines. If that asks for more
// before it is done with the header, all that it has read so far was header.
func (c *connection) Read(p []byte) (int, error) {
	if c.answering.Load() {
		return c.Conn.Read(p)
	}
	if c.headLines.Load() > 1+maxHeadParts { // with the request line
		return 0, errors.New("the header has too many fields")
	}
	n, err := c.Conn.Read(p)
	c.headLines.Add(int32(bytes.Count(p[:n], []byte{'\n'})))
	return n, err
}

// noteState is http.Server.ConnState. A connection becomes active when net/http is done with a header.
func noteState(conn net.Conn, state http.ConnState) {
	if c, ok := conn.(*connection); ok {
		c.answering.Store(state == http.StateActive)
		c.headLines.Store(0)
	}
}

// checkHead refuses what has passed Read in one piece, and a query before it is parsed.
func (req *request) checkHead() error {
	if len(req.r.Header) >= maxHeadParts { // net/http has taken Host out
		req.r.Header = nil // the refusal may wait for the rest of the body
		return badRequest("the header may have %d fields", maxHeadParts)
	}
	if strings.Count(req.r.URL.RawQuery, "&") >= maxHeadParts {
		return badRequest("the query may have %d parameters", maxHeadParts)
	}
	return nil
}
