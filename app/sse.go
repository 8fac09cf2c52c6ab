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

// idSeparator stands between the index and the cluster in the id of an event.
const idSeparator = "@"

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
	index, cluster, named := strings.Cut(text, idSeparator)
	last, err := strconv.ParseUint(index, 10, 64)
	if err != nil || last == math.MaxUint64 || (named && cluster == "") {
		req.refuseValue(badRequest("Last-Event-ID: %s: give the id of an event", text))
	}
	return last + 1, true
}

// streamCluster returns the cluster to which the index of streamStart belongs, or "" if the caller does not say.
func (req *request) streamCluster() string {
	if _, cluster, named := strings.Cut(req.r.Header.Get("Last-Event-ID"), idSeparator); named && req.resumesSSE() {
		return cluster
	}
	return req.text("cluster")
}

// wasRecovered reports whether the cluster was made by a recovery. The log of such a cluster uses lost indexes again.
func wasRecovered(cluster string) bool {
	id, err := raft.ParseClusterID(cluster)
	return err == nil && id.Recovered()
}

// appendSSE frames a line of a stream as a server-sent event. An event gets an id only if the
// stream can resume after it. idSuffix follows the index in each id.
func appendSSE(out *output, line any, idSuffix string) error {
	switch e := line.(type) {
	case api.Error:
		out.WriteString("event: end\n")
	case *api.ClusterEvent:
		fmt.Fprintf(out, "id: %d\n", e.Seq)
	case *api.Event:
		hasPosition := e.Kind != api.KindPresent && e.Kind != api.KindNoLeader
		if hasPosition && !e.More {
			fmt.Fprintf(out, "id: %d%s\n", e.Index, idSuffix)
		}
	}
	out.WriteString("data: ")
	if err := out.line(line); err != nil {
		return err
	}
	return out.WriteByte('\n')
}
