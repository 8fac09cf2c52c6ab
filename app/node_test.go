package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// historyBytes is the usual limit of a History.
const historyBytes = 4 << 20

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// instantNode commits each proposal at once, or fails with err. It replaces the cluster in tests of
// the socket.
type instantNode struct {
	mu      sync.Mutex
	store   *kv.Store
	app     *envelope.App // wraps store
	now     raft.Time     // the time of every new entry
	lost    int           // the number of answers to lose: the command is committed, but Propose returns ErrOutcomeUnknown
	index   raft.Index
	err     error // returned by every method except Status
	hold    chan struct{}
	status  api.Status
	contact *time.Duration // the time since the last contact with a leader; nil: no contact yet
	changes []raft.Change
	joined  []string
}

func newInstantNode(history *History, limits envelope.Limits) *instantNode {
	store := kv.New(kv.Options{Observe: history.Publish, Restored: history.Restored})
	return &instantNode{store: store, app: envelope.NewLimited(store, limits), status: api.Status{Members: []api.Member{}}}
}

// config returns the parts of a Server for this node.
func (n *instantNode) config(history *History) Config {
	locks := lock.NewAgent(new(lock.State), n, "bbbbbbbbbbbbbbbb", 1, time.Second)
	return Config{Node: n, Store: n.store, Locks: locks, History: history, Events: NewEvents(), MaxValueBytes: 64 << 10}
}

func (n *instantNode) fail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.err = err
}

// failure waits while hold is open, at most until ctx ends, and returns err.
func (n *instantNode) failure(ctx context.Context) error {
	n.mu.Lock()
	hold := n.hold
	n.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

func (n *instantNode) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	if err := n.failure(ctx); err != nil {
		return envelope.Result{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.index++
	e := raft.Entry{Index: n.index, Term: 3, Time: n.now, Kind: raft.EntryCommand, Data: command}
	result := n.app.Apply(e)
	if n.lost > 0 {
		n.lost--
		return envelope.Result{}, fmt.Errorf("propose: %w", raft.ErrOutcomeUnknown)
	}
	return envelope.ParseResult(result)
}

func (n *instantNode) ClusterTime() raft.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.now
}

// pass advances cluster time by ms. Like a leader, it proposes an entry for each deadline that
// passes.
func (n *instantNode) pass(ms raft.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now += ms
	for {
		if at := n.app.Due(); at == 0 || n.now <= at {
			return
		}
		n.index++
		n.app.Apply(raft.Entry{Index: n.index, Term: 3, Time: n.now, Kind: raft.EntryCommand})
	}
}

func (n *instantNode) Barrier(ctx context.Context) error { return n.failure(ctx) }

func (n *instantNode) Status(context.Context) (api.Status, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.status, nil
}

func (n *instantNode) LeaderContact() (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.contact == nil {
		return 0, false
	}
	return *n.contact, true
}

func (n *instantNode) ChangeMember(ctx context.Context, c raft.Change) error {
	if err := n.failure(ctx); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changes = append(n.changes, c)
	return nil
}

func (n *instantNode) Transfer(ctx context.Context, to raft.NodeID) (raft.NodeID, error) {
	if to == "" {
		to = "chosenchosenchos"
	}
	return to, n.failure(ctx)
}

func (n *instantNode) Probe(ctx context.Context) ([]api.Probe, error) {
	return []api.Probe{{ID: "p", Name: "attic", RoundTripUS: 5, FullPasses: true}}, n.failure(ctx)
}

func (n *instantNode) Init(ctx context.Context) (api.Setup, error) {
	return api.Setup{ClusterID: "c", Key: "k"}, n.failure(ctx)
}

func (n *instantNode) Join(ctx context.Context, r api.JoinRequest) (api.Setup, error) {
	n.mu.Lock()
	n.joined = append(n.joined, r.Key)
	n.mu.Unlock()
	return api.Setup{ClusterID: "c"}, n.failure(ctx)
}

func (n *instantNode) Invite(ctx context.Context, _ api.InvitationRequest) (api.Invitation, error) {
	return api.Invitation{Key: "k"}, n.failure(ctx)
}

func (n *instantNode) ShutOut(ctx context.Context, _ raft.NodeID) error { return n.failure(ctx) }

func (n *instantNode) Recover(ctx context.Context, r api.RecoverRequest) (api.Recovered, error) {
	return api.Recovered{Was: r.ClusterID}, n.failure(ctx)
}

func (n *instantNode) ChangePage(ctx context.Context, change api.PageChange) (api.Page, error) {
	return api.Page{Port: change.Port}, n.failure(ctx)
}

// panicSpotter fails the test when net/http logs a recovered panic.
type panicSpotter struct{ t *testing.T }

func (p panicSpotter) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "panic") {
		p.t.Errorf("%s", b)
	}
	return len(b), nil
}

// socket is a served socket with its server, its node and a client.
type socket struct {
	t       *testing.T
	path    string
	node    *instantNode
	history *History
	server  *Server
	client  *client.Client
	stop    func() // ends Serve and waits for its return; may be called twice
}

// limits are smaller limits than usual. 0 means the usual one.
type limits struct{ valueBytes, bodyBytes, requests, watchers int }

func serve(t *testing.T, l limits, history int, adapt ...func(*instantNode, *Config)) *socket {
	t.Helper()
	s := &socket{t: t, path: filepath.Join(testenv.ShortDir(t), "s")}
	s.history = NewHistory(history)
	s.node = newInstantNode(s.history, envelope.Limits{Keys: 4})
	log := slog.New(slog.NewTextHandler(panicSpotter{t}, nil))
	config := s.node.config(s.history)
	config.MaxValueBytes, config.Log = cmp.Or(l.valueBytes, config.MaxValueBytes), log
	for _, f := range adapt {
		f(s.node, &config)
	}
	s.server = New(config)
	main := s.server.main
	for p, limit := range map[*pool]int{main.bodies: l.bodyBytes, main.slots[requestLane]: l.requests, main.slots[streamLane]: l.watchers} {
		if limit != 0 {
			p.quota = quota{limit: limit}
		}
	}
	listener, err := Listen(s.path, "edgeraft")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.server.Serve(ctx, listener) }()
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	s.client = client.New(s.path)
	t.Cleanup(func() {
		s.client.Close()
		s.stop()
	})
	return s
}

// raw sends text unchanged and returns all bytes until the server closes the connection. If half is
// set, raw closes the sending side after the text.
func (s *socket) raw(text string, half bool) string {
	s.t.Helper()
	conn, err := net.Dial("unix", s.path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	go func() {
		// A server that refused the request may stop reading, so a write error is allowed.
		_, _ = io.WriteString(conn, text)
		if half {
			_ = conn.(*net.UnixConn).CloseWrite()
		}
	}()
	answer, err := io.ReadAll(conn)
	if err != nil && len(answer) == 0 {
		s.t.Fatalf("reading the answer to %.100q: %v", text, err)
	}
	return string(answer)
}

// answer is a complete HTTP response.
type answer struct {
	status int
	header http.Header
	body   string
}

// call sends one request with an unchanged target.
func (s *socket) call(method, target, body string, headers ...string) answer {
	s.t.Helper()
	var req strings.Builder
	req.WriteString(method + " " + target + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n")
	for _, h := range headers {
		req.WriteString(h + "\r\n")
	}
	if body != "" {
		req.WriteString("Content-Length: " + itoa(len(body)) + "\r\n")
	}
	return parse(s.t, s.raw(req.String()+"\r\n"+body, false))
}
