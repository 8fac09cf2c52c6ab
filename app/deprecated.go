package app

import (
	"context"
	"net"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/raft"
)

// The default bounds of a History in release 0.1.
//
// Deprecated: Pass a size in bytes to NewHistory.
const (
	DefaultHistoryEvents = 16384
	DefaultHistoryBytes  = 4 << 20
)

// Next returns the index after the newest change, or 0 before the first change.
//
// Deprecated: Use the applied index of the kv.Store.
func (h *History) Next() raft.Index {
	h.mu.Lock()
	defer h.mu.Unlock()
	return raft.Index(h.next)
}

// Applied is the result of a committed command.
//
// Deprecated: Use envelope.Result.
type Applied struct {
	Index  raft.Index
	Term   raft.Term
	Result []byte
}

// Archive takes backups.
//
// Deprecated: Implement Node.Backup.
type Archive interface {
	Backup(ctx context.Context) (backup.Header, []byte, error)
}

// Founder brings a device into a cluster.
//
// Deprecated: Implement Node.Init and Node.Join.
type Founder interface {
	Init(ctx context.Context) (api.Setup, error)
	Join(ctx context.Context, key string) (api.Setup, error)
}

// KeyKeeper changes the cluster key of a device.
//
// Deprecated: Implement Node.Invite.
type KeyKeeper interface {
	ChangeKeys(ctx context.Context, change api.KeyChange) (api.KeyChanged, error)
}

// Rescuer recovers or leaves a lost cluster.
//
// Deprecated: Implement Node.Recover and Node.Join.
type Rescuer interface {
	Recover(ctx context.Context, r api.RecoverRequest) (api.Recovered, error)
	StartOver(ctx context.Context, cluster, key string) (api.Setup, error)
}

// ServeScrapes is like Serve, but answers only /metrics, /healthz and /readyz, which neither change
// nor reveal the state.
//
// Deprecated: Mount the Server, an http.Handler, on these paths of your own server.
func (s *Server) ServeScrapes(ctx context.Context, l net.Listener) error {
	return s.serve(ctx, l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.EscapedPath(); path {
		case "/metrics", "/healthz", "/readyz":
			s.ServeHTTP(w, r)
		default:
			s.newRequest(w, r).sendFailure(fail(http.StatusNotFound, api.CodeNotFound,
				"this port serves only /metrics, /healthz and /readyz; send %s to the Unix socket", path))
		}
	}))
}
