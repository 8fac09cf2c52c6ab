package app

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// stackedNode has all state machines of an agent.
type stackedNode struct {
	*instantNode
	// socket only serves to make limited sockets.
	socket *socket
	locks  *lock.Agent
}

func newStackedNode(t *testing.T) *stackedNode {
	history := NewHistory(historyBytes)
	n := &stackedNode{instantNode: newInstantNode(history, envelope.Limits{})}
	n.status.Cluster.ID = "c"
	objects := object.New(n.store, n.store)
	locks, queues := queue.WithLocks(objects, n.store)
	n.app = envelope.New(locks)
	n.locks = lock.NewAgent(&locks.State, n, "bbbbbbbbbbbbbbbb", 1, time.Second)
	config := n.config(history)
	config.Node = n
	config.Locks = n.locks
	config.Queues = queues
	config.Objects = &Objects{State: objects, Self: n.locks.Self()}
	n.socket = &socket{t: t, node: n.instantNode, server: New(config)}
	n.must(n.UseLevel(t.Context(), lock.LevelQueues))
	return n
}

func (n *stackedNode) KeyTable() *envelope.App { return n.app }
func (n *stackedNode) UseLevel(ctx context.Context, level int) error {
	if level <= n.locks.State().Level() {
		return nil
	}
	return n.locks.Raise(ctx, level)
}

func (n *stackedNode) must(err error) {
	n.socket.t.Helper()
	if err != nil {
		n.socket.t.Fatal(err)
	}
}

// bypass commits a command without admission, as an agent of release 0.5 does.
func (n *stackedNode) bypass(key string, data []byte) envelope.Result {
	command, err := envelope.Command(key, 0, data)
	n.must(err)
	r, err := n.Propose(context.Background(), command)
	n.must(err)
	return r
}

func (n *stackedNode) fillKeys(count int) {
	for i := range count {
		n.bypass(fmt.Sprint(i), nil)
	}
}

// program returns a socket with all rights on the names NAME-0, NAME-1, and so on.
func (n *stackedNode) program(name string) *socket {
	var names []string
	for i := range 400 {
		names = append(names, fmt.Sprint(name, "-", i))
	}
	return n.socket.limit(access.Grant{Name: name, Write: []string{name}, Locks: names, Objects: names, Queues: names})
}

type sharedResource struct {
	limit int
	code  string
	take  func(s *socket, user string, i int) answer
}

func takeByPath(method, path string) func(*socket, string, int) answer {
	return func(s *socket, user string, i int) answer { return s.call(method, fmt.Sprintf(path, user, i), "") }
}

var sharedResources = map[string]sharedResource{
	"keys": {envelope.MaxKeys, api.CodeTooManyKeys, func(s *socket, user string, i int) answer {
		return s.call("PUT", "/v1/kv/"+user, "", fmt.Sprint("Idempotency-Key: ", i))
	}},
	"sessions": {lock.MaxSessions, api.CodeTooMany, takeByPath("POST", "/v1/locks/~%s-%d/acquire")},
	"locks":    {lock.MaxLocks, api.CodeStateFull, takeByPath("POST", "/v1/locks/%s-%d/acquire?priority=high")},
	"objects":  {object.MaxObjects, api.CodeStateFull, takeByPath("PUT", "/v1/objects/%s-%d")},
	"queues":   {queue.MaxQueues, api.CodeQueueFull, takeByPath("POST", "/v1/queues/%s-%d/put")},
	// One queue may take 8 MiB, which is half of the shared state, or 139 jobs of 60,000 bytes.
	"bytes": {139, api.CodeQueueFull, func(s *socket, user string, i int) (got answer) {
		for size := 60_000; size > 0 && got.status != 200; size /= 8 {
			got = s.call("POST", "/v1/queues/"+user+"-0/put", strings.Repeat("x", size))
		}
		return got
	}},
}

// exhaust lets greedy programs take turns until each was refused, and returns how much they got.
func (r sharedResource) exhaust(n *stackedNode, rng *rand.Rand, programs int) (total int) {
	t := n.socket.t
	var sockets []*socket
	for i := range programs {
		sockets = append(sockets, n.program(fmt.Sprint("greedy", i)))
	}
	taken := make([]int, programs)
	for refused := map[int]bool{}; len(refused) < programs; {
		i := rng.IntN(programs)
		for range rng.IntN(100) {
			n.pass(raft.Time(rng.IntN(100)))
			if got := r.take(sockets[i], fmt.Sprint("greedy", i), taken[i]); got.status != 200 {
				if got.code(t) != r.code {
					t.Fatal(got.body)
				}
				refused[i] = true
				break
			}
			taken[i]++
			total++
		}
	}
	return total
}

func TestSmallUserFindsRoom(t *testing.T) {
	testenv.Slow(t)
	for name, r := range sharedResources {
		for seed := range 2 {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				n := newStackedNode(t)
				var total int
				if name == "keys" { // a call for each would take too long
					total = 60_000
					n.fillKeys(total)
				}
				total += r.exhaust(n, rand.New(rand.NewPCG(uint64(seed), 0)), 1+seed*3)
				if total < r.limit*4/5 {
					t.Errorf("greedy programs got only %d of %d", total, r.limit)
				}
				small := n.program("small")
				if got := r.take(small, "small", 0); got.status != 200 {
					t.Errorf("the small program got %s", got.body)
				}
				small.expect("PUT /v1/kv/small", 200, "", "Idempotency-Key: k", fmt.Sprint("Edgeraft-Key-Since: ", n.index))
			})
		}
	}
}

func TestKeysOutlastTheRefusalOfTheirProgram(t *testing.T) {
	n := newStackedNode(t)
	n.fillKeys(60_000)
	s := n.program("greedy0")
	s.expect("PUT /v1/kv/greedy0", 200, "", "Idempotency-Key: k", "Edgeraft-Key-Since: 1")
	keys := sharedResources["keys"]
	total := keys.exhaust(n, rand.New(rand.NewPCG(1, 0)), 1)
	n.pass(envelope.KeepAtLeast - n.now)
	for i := range total {
		if got := keys.take(s, "greedy0", i); got.header.Get(api.HeaderRepeated) != "true" {
			t.Fatalf("repetition %d got %s", i, got.body)
		}
	}
	var refusal api.Error
	n.must(json.Unmarshal([]byte(s.expect("PUT /v1/kv/greedy0", 429, "", "Idempotency-Key: new").body), &refusal))
	n.pass(raft.Time(refusal.Error.RetryAfterMS))
	s.expect("PUT /v1/kv/greedy0", 200, "", "Idempotency-Key: new")
}

func TestRepeatedPutKeepsItsAnswer(t *testing.T) {
	n := newStackedNode(t)
	s := n.program("p")
	put := "POST /v1/queues/p-0/put " + strings.Repeat("x", 20_000)
	first := s.expect(put, 200, "", "Idempotency-Key: stored")
	n.store.Reserve(kv.MaxStateBytes - queue.ReservedBytes - 100_000)
	s.expect(put, 200, first.body, "Idempotency-Key: stored")
	s.expect(put, 507, api.CodeQueueFull, "Idempotency-Key: refused")
	n.store.Reserve(0)
	s.expect(put, 507, api.CodeQueueFull, "Idempotency-Key: refused")
	s.expect(put+"y", 409, api.CodeKeyReused, "Idempotency-Key: refused")
	s.expect("GET /v1/queues", 200, `"waiting":1,`)
}

// hold acquires a lock, and returns the query that names it.
func (s *socket) hold(name string) string {
	s.t.Helper()
	var l api.Lock
	got := s.expect("POST /v1/locks/"+name+"/acquire?priority=high", 200, `"`+name+`"`)
	if err := json.Unmarshal([]byte(got.body), &l); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("?lock=%s&token=%d", name, l.Token)
}

func TestGrantFencesWithAnyTokenThatItKnows(t *testing.T) {
	n := newStackedNode(t)
	own := n.program("own")
	other := n.program("other")
	for _, query := range []string{own.hold("own-0"), own.hold("~a"), other.hold("other-0"), other.hold("~a")} {
		own.expect("PUT /v1/kv/own"+query, 200, "")
		own.expect("POST /v1/queues/own-0/take"+query, 200, "")
		own.expect("PUT /v1/kv/own"+strings.Replace(query, "&", "x&", 1), 409, api.CodeLockLost)
	}
}

func TestSessionOfAGrantOutlastsTheUpgrade(t *testing.T) {
	n := newStackedNode(t)
	acquire, err := lock.Acquire("~old", n.locks.Self(), lock.DefaultTTL, "", lock.Start{Boot: 1})
	n.must(err)
	n.program("p").expect(fmt.Sprint("POST /v1/locks/~old/renew?token=", n.bypass("", acquire).Index), 200, `"~old"`)
}

func TestRemovedGrantKeepsOnlyWhatGuardsRunningWork(t *testing.T) {
	n := newStackedNode(t)
	s := n.program("p")
	idle := s.hold("~idle")
	busy := s.hold("~busy")
	held := s.hold("p-0")
	s.expect("POST /v1/queues/p-0/put job", 200, "")
	s.expect("POST /v1/queues/p-0/take"+busy, 200, "receipt")

	n.must(s.server.EndOrphanedSessions(t.Context(), func() ([]string, bool) { return nil, false }))
	s.expect("PUT /v1/kv/p"+idle, 200, "")
	n.must(s.server.EndOrphanedSessions(t.Context(), func() ([]string, bool) { return nil, true }))
	for query, status := range map[string]int{idle: 409, busy: 200, held: 200} {
		s.expect("PUT /v1/kv/p"+query, status, "")
	}
}

// Logs and snapshots contain these bytes, so later releases must produce the same bytes.
func TestStoredFormsOfShares(t *testing.T) {
	n := newStackedNode(t)
	n.program("pump").hold("~a")
	refusal, err := queue.Command{Kind: queue.Put, Queue: "q", Attempts: 3}.Refusal().Encode()
	n.must(err)
	got := fmt.Sprintf("%s %q", n.locks.State().Locks()[0].Name, refusal)
	const want = `~grant-0b203c464bb32a27e8621a5c-8d5679ec94e658e1de328401 ` +
		`"\x13\xa5\x01\x06\x02aq\x04\x03\a\x1b\xff\xff\xff\xff\xff\xff\xff\xff\tx@e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"`
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestRestartGivesAGrantNoFurtherObjects(t *testing.T) {
	n := newStackedNode(t)
	objects := sharedResources["objects"]
	before := objects.exhaust(n, rand.New(rand.NewPCG(1, 0)), 1)
	n.socket.server = New(n.socket.server.Config)
	if got := objects.take(n.program("greedy0"), "greedy0", before); got.status != 507 {
		t.Errorf("after %d objects and a restart: %+v", before, got)
	}
}
