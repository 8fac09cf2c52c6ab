package app

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/internal/outbox"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/memory"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// fullNode is an instantNode that offers every route. Its relayed calls are as large as they may be.
type fullNode struct {
	*instantNode
	Catalog
}

func (fullNode) UseLevel(context.Context, int) error  { return nil }
func (fullNode) Access() api.Access                   { return api.Access{} }
func (fullNode) ReloadAccess()                        {}
func (fullNode) Order(string) api.ServiceOrder        { return api.ServiceOrder{Tag: "new"} }
func (fullNode) Supervised(string) bool               { return false }
func (fullNode) Delete(context.Context, string) error { return nil }
func (fullNode) Answer(string, uint64, []byte, bool)  {}
func (fullNode) Arrivals(_ context.Context, _ string, tell func([]string) error) error {
	return tell(nil)
}

func (fullNode) History() api.History {
	return api.History{Events: []api.HistoryEvent{{Text: strings.Repeat("x", 300<<10)}}}
}

func (fullNode) Call(context.Context, raft.NodeID, string, string, []byte) ([]byte, error) {
	return make([]byte, api.MaxRelayBytes), nil
}

func (fullNode) Next(context.Context, string, string) (uint64, raft.NodeID, []byte, error) {
	return 1, "", make([]byte, api.MaxRelayBytes), nil
}

// serveFull serves a state whose answers about x exceed the buffer of a socket. It returns the token of the lock "held".
func serveFull(t *testing.T) (s *socket, token string) {
	s = serve(t, limits{}, historyBytes, func(n *instantNode, c *Config) {
		node := fullNode{instantNode: n}
		objects := object.New(n.store, n.store)
		locks, queues := queue.WithLocks(objects, n.store)
		n.app = envelope.New(locks)
		n.status.Node.State = "member"
		n.status.Cluster = api.Cluster{ID: "c", Leader: "l"}
		n.status.Findings = []api.Finding{{Text: strings.Repeat("x", 300<<10)}}
		c.Node = node
		c.Locks = lock.NewAgent(&locks.State, n, c.Locks.Self(), 1, time.Second)
		c.Queues = queues
		c.Outbox = &OutboxStorage{DataDir: t.TempDir()}
		c.Objects = &Objects{State: objects, Self: c.Locks.Self()}
		c.Services = &Services{Catalog: node, Relay: node}
	})
	if err := s.server.Locks.Raise(t.Context(), lock.KnownLevel()); err != nil {
		t.Fatal(err)
	}
	// No release can forward this job, so those behind it stay in the outbox.
	if err := s.server.queues.outbox.Add(outbox.Put{Job: outbox.Job{Queue: "x"}}); err != nil {
		t.Fatal(err)
	}
	value := strings.Repeat("x", 60_000)
	s.expect("PUT /v1/objects/x", 200, "")
	s.expect("POST /v1/queues/x/put "+strings.Repeat("\x00", len(value)), 200, "")
	for i := range 9 {
		s.expect("PUT /v1/kv/x"+strings.Repeat("x", i)+" "+value, 200, "")
		s.expect("POST /v1/queues/x/put "+value, 200, "")
		s.expect("POST /v1/queues/x/put?outbox=true "+value, 200, inOutbox)
		s.expect("POST /v1/objects/x/append "+value, 200, "")
		s.server.Events.Publish(api.ClusterEvent{}, api.ClusterEvent{Text: value})
	}
	var o api.Object
	decode(t, s.expect("GET /v1/objects/x", 200, "").body, &o)
	s.expect(fmt.Sprintf("PUT /v1/objects/x/checkpoint?lineage=%s&number=%d %s", o.Lineage, o.Number, strings.Repeat(value, 9)), 200, "")
	var held api.Lock
	decode(t, s.expect("POST /v1/locks/held/acquire?ttl=15m", 200, "").body, &held)
	return s, fmt.Sprint(held.Token)
}

// putSmallKeys stores up to n keys below m/, until the state is full.
func (s *socket) putSmallKeys(n int) {
	for i := range n {
		put, err := kv.Put(fmt.Sprintf("m/%06d", i), []byte("1234"), nil)
		if err != nil {
			s.t.Fatal(err)
		}
		if _, err := s.server.cluster.submitOwn(s.t.Context(), put); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *socket) dial(request string) net.Conn {
	s.t.Helper()
	conn, err := net.Dial("unix", s.path)
	if err != nil {
		s.t.Fatal(err)
	}
	if _, err := conn.Write([]byte(request)); err != nil {
		s.t.Fatal(err)
	}
	return conn
}

// peek returns the beginning of the answer without reading it, and whether the agent has reacted.
func peek(conn net.Conn) (start string, reacted bool) {
	raw, _ := conn.(*net.UnixConn).SyscallConn()
	_ = raw.Control(func(fd uintptr) {
		var head [len("HTTP/1.1 200")]byte
		_, _, err := unix.Recvfrom(int(fd), head[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
		start = string(head[:])
		reacted = !errors.Is(err, unix.EAGAIN)
	})
	return start, reacted
}

// eventually polls for a state that no event announces.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	giveUp := time.After(2 * time.Minute)
	for tick := time.Tick(2 * time.Millisecond); !holds(); <-tick {
		select {
		case <-giveUp:
			t.Fatalf("it never came about that %s", what)
		default:
		}
	}
}

// stall opens n callers that read nothing, and returns when each has the start of its answer, or waits for memory.
func (s *socket) stall(n int, request string) (callers []net.Conn, end func()) {
	s.t.Helper()
	for range n {
		callers = append(callers, s.dial(request))
	}
	b := s.server.budget
	silent := slices.Clone(callers)
	eventually(s.t, "all callers stall, and hold no piece: "+request, func() bool {
		silent = slices.DeleteFunc(silent, func(conn net.Conn) bool { _, reacted := peek(conn); return reacted })
		waiting := 0
		for _, p := range s.memoryPools() {
			waiting += p.waiters()
		}
		return len(silent) == waiting && b.state.turns.inUse()+b.pieces.inUse() == 0
	})
	return callers, func() {
		for _, conn := range callers {
			conn.Close()
		}
	}
}

func (s *socket) memoryPools() []*pool {
	b := s.server.budget
	main := s.server.main
	return []*pool{b.pieces, b.wholes, b.ready, b.checkpoints, main.bodies, main.uploads, main.relayed}
}

func unreadBytes(callers []net.Conn) (total int) {
	for _, conn := range callers {
		raw, _ := conn.(*net.UnixConn).SyscallConn()
		_ = raw.Control(func(fd uintptr) {
			n, _ := unix.IoctlGetInt(int(fd), unix.SIOCINQ)
			total += n
		})
	}
	return total
}

// holdWorkspaces keeps new answers from being made when stalled readers give way. Everything that is allocated during a
// collection counts as live, even the garbage of such answers.
func (s *socket) holdWorkspaces() (resume func()) {
	take := func(w *workspace) *claim {
		turn, err := w.turns.take(s.t.Context(), caller{}, 1)
		if err != nil {
			s.t.Fatal(err)
		}
		return turn
	}
	state := take(s.server.budget.state)
	status := take(s.server.budget.status)
	return func() {
		state.free()
		status.free()
	}
}

func liveBytes() int {
	runtime.GC()
	runtime.GC() // empties the pools of package sync
	return int(memory.Live())
}

// Each route gets as many callers as the socket admits. They send no body, and read no answer.
func TestSlowCallersOnTheRouteTable(t *testing.T) {
	testenv.Slow(t)
	s, token := serveFull(t)
	s.putSmallKeys(115_000)
	unreadable, _, err := s.server.queues.outbox.Read("x", 0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	// These queries get the largest answers. A new GET fails the test until it has a query that works.
	queries := map[string][]string{
		"/v1/kv":                  {"prefix=m/", "prefix=x"},
		"/v1/watch":               {"current=true", fmt.Sprint("from=", s.history.floor+5000)},
		"/v1/events":              {"from=1"},
		"/v1/propose/room":        {"commands=1"},
		"/v1/queues/x/take":       {"lock=held&token=" + token},
		"GET /v1/queues/x/outbox": {fmt.Sprint("after=", unreadable[0].Position)},
		"/v1/locks/x/acquire":     {"wait=0s"},
	}
	routes := routesOnX()
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		for _, path := range slices.Sorted(maps.Keys(routes)) {
			i := slices.IndexFunc(routes[path], func(e endpoint) bool { return e.method == method })
			if i < 0 {
				continue
			}
			own := slices.Concat(queries[path], queries[method+" "+path])
			if len(own) == 0 {
				own = []string{""}
			}
			for _, query := range own {
				s.checkSlowCallers(routes[path][i], path+"?"+query, token)
			}
		}
	}
}

func (s *socket) checkSlowCallers(e endpoint, target, token string) {
	// connectionBytes is what both ends of a connection take on the heap, with the room for a short answer.
	const connectionBytes = 24 << 10
	call := e.method + " " + target
	request := call + " HTTP/1.1\r\nHost: x\r\n"
	if size := e.maxBody(s.server); size > 0 {
		request += fmt.Sprintf("Expect: 100-continue\r\nContent-Length: %d\r\n", size)
	}
	before := liveBytes()
	callers, end := s.stall(maxRequests, request+"\r\n")
	resume := s.holdWorkspaces()
	booked := len(s.server.backups) * kv.MaxStateBytes
	for _, p := range s.memoryPools() {
		booked += p.inUse()
		if p.inUse() > p.total() {
			s.t.Errorf("%s: %d bytes are taken of %+v", call, p.inUse(), p.quota)
		}
	}
	if each := (liveBytes() - before - booked) / len(callers); each > connectionBytes {
		s.t.Errorf("%s: each caller holds %d bytes outside the budget", call, each)
	}
	resume()
	if unread := unreadBytes(callers); unread > maxWideBuffers*wideBuffer+len(callers)*narrowBuffer {
		s.t.Errorf("%s: the kernel holds %d bytes", call, unread)
	}
	served := slices.ContainsFunc(callers, func(conn net.Conn) bool { start, _ := peek(conn); return start == "HTTP/1.1 200" })
	if mustServe := e.method == http.MethodGet || !strings.HasSuffix(target, "?"); mustServe && !served {
		s.t.Errorf("%s: no caller gets an answer, so this test needs a query for it", call)
	}
	s.expect("POST /v1/locks/held/renew?token="+token, 200, "")
	other := s.limit(access.Grant{Name: "other", Read: []string{"m/"}})
	other.expect("GET /v1/kv", 200, `"next":"m/000999"`)
	other.stop()
	end()
	eventually(s.t, "all room is free after "+call, func() bool {
		all := slices.Concat(s.memoryPools(), s.server.main.slots[:], []*pool{s.server.main.connections, s.server.budget.buffers})
		return !slices.ContainsFunc(all, func(p *pool) bool { return p.inUse() != 0 })
	})
}

func TestStalledReadersGiveWayToAnotherProgram(t *testing.T) {
	s, _ := serveFull(t)
	_, end := s.stall(100, "GET /v1/queues/x?timeout=60s HTTP/1.1\r\nHost: x\r\n\r\n")
	defer end()
	s.limit(access.Grant{Name: "other", Queues: []string{"x"}}).expect("GET /v1/queues/x?timeout=8s", 200, `"jobs"`)
}

func TestRenewalNeedsNothingThatOthersHold(t *testing.T) {
	s, token := serveFull(t)
	limited := s.limit(access.Grant{Name: "holder", Locks: []string{"held"}})
	main := s.server.main
	b := s.server.budget
	for _, p := range append(s.memoryPools(), b.state.turns, b.status.turns, main.slots[requestLane], main.slots[streamLane]) {
		if _, err := p.take(t.Context(), caller{grant: "greedy"}, p.total()); err != nil {
			t.Fatal(err)
		}
	}
	s.expect("POST /v1/locks/held/renew?token="+token, 200, "")
	limited.expect("POST /v1/locks/held/renew?token="+token, 200, "")
}

func TestSmallProcessFindsRoomAtTheMainSocket(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	main := s.server.main
	for _, p := range []*pool{main.slots[requestLane], main.slots[streamLane], main.bodies} {
		p.tryTake(caller{process: -1}, p.limit)
	}
	s.expect("PUT /v1/kv/a x", 200, "")
	for i := range limitedSlots {
		if got, _ := s.lines("/v1/watch"); got.status != 200 {
			t.Fatalf("watch %d gets %d", i, got.status)
		}
	}
	s.expect("GET /v1/watch", 429, "")
}

func TestSlowFollowerKeepsItsCheckpointWithinTheBudget(t *testing.T) {
	for _, hasRoom := range []bool{true, false} {
		s, _ := serveFull(t)
		if held := s.server.budget.checkpoints; !hasRoom {
			held.tryTake(caller{}, held.total())
		}
		_, lines := s.lines("/v1/objects/x/follow")
		var at api.Appended
		decode(t, s.expect("POST /v1/objects/x/append y", 200, "").body, &at)
		s.expect(fmt.Sprintf("PUT /v1/objects/x/checkpoint?lineage=%s&number=%d new", at.Lineage, at.Number), 200, "")
		line := next(t, lines)
		for strings.Contains(line, api.KindCheckpoint) {
			line = next(t, lines)
		}
		if strings.Contains(line, api.KindCurrent) != hasRoom {
			t.Errorf("room: %v; after the checkpoint comes %.100q", hasRoom, line)
		}
	}
}

func TestLongErrorsAreInTheBudget(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	body := `{"` + strings.Repeat("x", 250_000) + `":1}`
	_, end := s.stall(1, fmt.Sprintf("POST /v1/txn HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	defer end()
	if booked := s.server.budget.ready.inUse(); booked < len(body) {
		t.Errorf("an error that quotes the body takes %d bytes", booked)
	}
}
