package app

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// This file has the ways in which an answer leaves the agent:
//
//   - sendPart, for streams, lists and values. A reader that stalls holds no memory.
//   - sendWhole, for other answers that grow with the state. A reader that stalls gives way to others.
//   - sendReady, for short answers, and for bytes that another part of the agent has made. It waits for nobody.

const (
	jsonType  = "application/json"
	bytesType = "application/octet-stream"
)

// sending is the progress of an answer.
type sending int

const (
	unsent sending = iota
	begun          // the header is written
	broken         // the answer cannot be completed, so the connection must end
)

// lazy is a handler's answer that grows with the state. The function is called only within the budget, and perhaps
// several times.
type lazy func() (any, error)

func (answer lazy) encode(out *output) error {
	v, err := answer()
	if err != nil {
		return err
	}
	return out.line(v)
}

// sendJSON sends what a handler has returned.
func (req *request) sendJSON(ctx context.Context, answer any) error {
	if answer, ok := answer.(lazy); ok {
		if req.r.Method != http.MethodGet {
			// The change is made, so the answer waits for room beyond the call's timeout. A refusal would say that
			// nothing was changed.
			ctx = req.r.Context()
		}
		return req.sendWhole(ctx, req.budget.state, jsonType, answer.encode)
	}
	var out output
	if err := out.line(answer); err != nil {
		return err
	}
	return req.sendReady(http.StatusOK, jsonType, out.Bytes())
}

// sendFailure sends an error as api.Error. The answer may be long, because it quotes the request.
func (req *request) sendFailure(err error) {
	f := failureOf(err)
	var out output
	_ = out.line(api.Error{Error: f.ErrorDetail}) // strings and numbers always encode
	if req.sendReady(f.status, jsonType, out.Bytes()) == nil {
		req.discardBody()
	}
}

// sendReady sends an answer that exists already.
func (req *request) sendReady(status int, contentType string, body []byte) error {
	req.describe(contentType, len(body))
	req.w.WriteHeader(status)
	if len(body) <= maxShortAnswer {
		return req.write(body)
	}
	room := req.budget.ready.tryTake(req.caller(), len(body))
	if room == nil {
		// A caller without room is disconnected. Waiting would only keep the answer in memory for longer, and a refusal
		// would say that nothing was changed.
		return req.breakOn(errNoRoom())
	}
	defer room.free()
	return req.writeHolding(body, room)
}

// sendWhole makes an answer within the budget, and sends it. It waits for room until ctx ends.
func (req *request) sendWhole(ctx context.Context, at *workspace, contentType string, encode encoding) error {
	if err := req.awaitReader(); err != nil {
		return err
	}
	return req.spend(ctx, at, encode, func(body []byte, room *claim) error {
		req.describe(contentType, len(body))
		return req.writeHolding(body, room)
	})
}

// sendPart sends the next part of an answer, which should have about partBytes. It takes room only while the socket can
// take the bytes. So a large part is encoded again for each piece, and encode must then append the same bytes, or fail.
// Once the answer has begun, the end of ctx no longer ends the wait for room.
func (req *request) sendPart(ctx context.Context, encode encoding) error {
	size := 0
	for sent := 0; sent == 0 || sent < size; sent += req.pieceBytes() {
		if err := req.awaitReader(); err != nil {
			return err
		}
		if req.sending == begun {
			ctx = req.r.Context()
		}
		piece := func(out *output) error {
			if err := encode(out); err != nil {
				return err
			}
			size = out.Len()
			out.Next(sent)
			out.Truncate(min(out.Len(), req.pieceBytes()))
			return nil
		}
		err := req.spend(ctx, req.budget.state, piece, func(body []byte, _ *claim) error { return req.write(body) })
		if err != nil && req.sending == begun {
			return req.breakOn(err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendSized sends a part with about size bytes of keys and values. A short part is written at once, and a longer part
// goes through sendPart.
func (req *request) sendSized(ctx context.Context, size int, encode encoding) error {
	if size > maxShortPart {
		return req.sendPart(ctx, encode)
	}
	var out output
	if err := encode(&out); err != nil {
		return req.breakOn(err)
	}
	return req.write(out.Bytes())
}

func (req *request) describe(contentType string, size int) {
	req.w.Header().Set("Content-Type", contentType)
	req.w.Header().Set("Content-Length", strconv.Itoa(size))
}

// writeHolding writes a body that takes room until the caller has read it.
func (req *request) writeHolding(body []byte, room *claim) error {
	deadline := time.Now().Add(writeTimeout)
	for piece := range slices.Chunk(body, req.pieceBytes()) {
		if err := req.awaitReaderHolding(room, deadline); err != nil {
			return req.breakOn(err)
		}
		if err := req.write(piece); err != nil {
			return err
		}
	}
	return nil
}

// awaitReaderHolding waits until the socket takes a piece. It gives up at the deadline, or after a stallTimeout if
// another caller needs the room.
func (req *request) awaitReaderHolding(room *claim, deadline time.Time) error {
	for time.Now().Before(deadline) {
		err := req.awaitWritable(stallTimeout)
		if !errors.Is(err, os.ErrDeadlineExceeded) || room.blocksOthers() {
			return err
		}
	}
	return os.ErrDeadlineExceeded
}

// awaitReader waits until the socket takes a piece at once.
func (req *request) awaitReader() error { return req.breakOn(req.awaitWritable(writeTimeout)) }

// write sends a part of the answer. The caller has writeTimeout to read it.
func (req *request) write(part []byte) error {
	req.sending = begun
	_, err := req.w.Write(part)
	return req.breakOn(err)
}

// breakOn returns err. If err is not nil, it also marks the answer as broken.
func (req *request) breakOn(err error) error {
	if err != nil {
		req.sending = broken
	}
	return err
}
