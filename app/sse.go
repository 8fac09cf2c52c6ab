package app

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// sseType is the content type of server-sent events (HTML Living Standard, section 9.2).
const sseType = "text/event-stream"

func (req *request) wantsSSE() bool { return strings.Contains(req.r.Header.Get("Accept"), sseType) }

// resumesSSE reports whether the request continues an earlier stream of server-sent events.
func (req *request) resumesSSE() bool {
	return req.wantsSSE() && req.r.Header.Get("Last-Event-ID") != ""
}

// streamStart returns the number at which a stream begins. A client of server-sent events reconnects with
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

// wasRecovered reports whether the cluster was made by a recovery. The log of such a cluster uses lost indexes again.
func wasRecovered(cluster string) bool {
	id, err := raft.ParseClusterID(cluster)
	return err == nil && id.Recovered()
}

// appendSSE frames a line of a stream as a server-sent event. An event gets an id only if the
// stream can resume after it.
func appendSSE(out *output, line any) error {
	switch e := line.(type) {
	case api.Error:
		out.WriteString("event: end\n")
	case *api.ClusterEvent:
		fmt.Fprintf(out, "id: %d\n", e.Seq)
	case *api.Event:
		if e.Position != "" {
			fmt.Fprintf(out, "id: %s\n", e.Position)
		}
	}
	out.WriteString("data: ")
	if err := out.line(line); err != nil {
		return err
	}
	return out.WriteByte('\n')
}
