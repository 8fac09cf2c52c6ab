package web

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/raft"
)

// longKey is wider than a phone.
const longKey = "zigbee2mqtt/0x00158d0001a2b3c4/living_room_temperature_sensor/state"

// testSource is a Source with the facts of a testCluster.
type testSource struct {
	mu      sync.Mutex
	cluster *testCluster
	changed chan struct{}
	token   string
	keyless bool
	keys    Keys
	cutOff  atomic.Bool
}

func newTestServer(t *testing.T) (*testSource, *Server) {
	t.Helper()
	source := &testSource{changed: make(chan struct{}), token: "secret", keys: Keys{kv.New(kv.Options{}), []string{"house/", "zigbee2mqtt/"}}}
	source.set(three())
	source.put(t, "house/door", "closed")
	source.put(t, "house/heating/plan", `{"mon":[["06:00",21],["22:00",17]],"sat":[["08:00",21],["23:00",17]]}`)
	source.put(t, "house/photo", "\xff")
	source.put(t, longKey, "17.5")
	return source, New(source, socketCalls{}, slog.New(slog.DiscardHandler))
}

func (f *testSource) put(t testing.TB, key, value string) {
	t.Helper()
	command, err := kv.Put(key, []byte(value), nil)
	if err != nil {
		t.Fatal(err)
	}
	f.keys.Store.Apply(raft.Entry{Index: f.keys.Store.Applied() + 1, Term: 1, Kind: raft.EntryCommand, Data: command})
}

func (f *testSource) set(h *testCluster) {
	h.assess()
	h.mesh()
	h.health.Now, h.health.Status, h.health.AllTold = testTime, h.Status, true
	h.Status = health.PublicStatus(h.health)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cluster = h
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *testSource) Facts(context.Context) (Facts, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cluster.Facts, nil
}

func (f *testSource) Changed() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changed
}

func (f *testSource) Token() (string, bool) { return f.token, !f.keyless }

func (f *testSource) Keys() Keys { return f.keys }

func (f *testSource) Confirm(context.Context) error {
	if f.cutOff.Load() {
		return raft.ErrNoLeader
	}
	return nil
}

// socketCalls answers every call of the socket with the rights that it has got.
type socketCalls struct{}

func (socketCalls) ServeHTTP(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "all rights") }

func (socketCalls) ServeReader(w http.ResponseWriter, _ *http.Request, prefixes []string) {
	fmt.Fprint(w, strings.Join(prefixes, " "))
}
