package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// sseType is the content type of server-sent events (HTML Living Standard, section 9.2).
const sseType = "text/event-stream"

func (req *request) wantsSSE() bool { return strings.Contains(req.r.Header.Get("Accept"), sseType) }

// resumesSSE reports whether the request continues an earlier stream of server-sent events.
func (req *request) resumesSSE() bool {
	return req.wantsSSE() && req.r.Header.Get("Last-Event-ID") != ""
}

// streamStart returns the index at which a stream begins. A client of server-sent events reconnects with
// the same URL, so its Last-Event-ID overrides ?from=.
func (req *request) streamStart() (from uint64, given bool) {
	if !req.resumesSSE() {
		return req.uint("from")
	}
	text := req.r.Header.Get("Last-Event-ID")
	last, err := strconv.ParseUint(text, 10, 64)
	if err != nil || last == math.MaxUint64 {
		req.refuseValue(badRequest("Last-Event-ID: %s: give the id of an event", text))
	}
	return last + 1, true
}

// asSSE frames the JSON lines of a stream as server-sent events. An event gets an id only if the
// stream can resume after it.
func asSSE(lines []byte) ([]byte, error) {
	var out []byte
	for line := range bytes.Lines(lines) {
		var e struct {
			Index, Seq uint64 // of a change, or of a cluster event
			Kind       string
			More       bool
			Error      *api.ErrorDetail
		}
		switch err := json.Unmarshal(line, &e); {
		case err != nil:
			return nil, err
		case e.Error != nil:
			out = append(out, "event: end\n"...)
		case !e.More && e.Kind != api.KindPresent && e.Kind != api.KindNoLeader:
			out = fmt.Appendf(out, "id: %d\n", max(e.Index, e.Seq))
		}
		out = fmt.Appendf(out, "data: %s\n", line)
	}
	return out, nil
}
