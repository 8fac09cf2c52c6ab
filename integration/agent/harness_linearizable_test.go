package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	library "github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/app/kv/kvtest"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	watchedPrefix = "watched/"
	// actEvery keeps the load of one client low.
	actEvery = 200 * time.Millisecond
	// readPatience ends a read without a leader, so that the next one begins during the same fault.
	readPatience = time.Second
)

var (
	watchedKeys = []string{watchedPrefix + "a", watchedPrefix + "b"}
	objectKeys  = []string{"object/a", "object/b"}
)

// clients use an object and watches on each device, and record one history. Each kind of call has a client of
// its own, so that reads go on while a write waits for a leader.
type clients struct {
	t       testing.TB
	history kvtest.History
	values  atomic.Int64
	stop    context.CancelFunc
	done    sync.WaitGroup

	mu       sync.Mutex
	answered map[string]int // by device and kind of client
}

// seat is one client.
type seat struct {
	*clients
	id     int
	name   string
	socket *client.Client
}

func startClients(t testing.TB, agents []*harness.Agent) *clients {
	ctx, stop := context.WithCancel(context.Background())
	c := &clients{t: t, stop: stop, answered: map[string]int{}}
	t.Cleanup(c.end)
	seats := 0
	for _, a := range agents {
		shared, err := openRegisters(ctx, t, a.Client)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.end(); shared.Close() })
		for kind, act := range map[string]func(*seat, context.Context){
			"commands":       func(s *seat, ctx context.Context) { s.command(ctx, shared) },
			"reads":          func(s *seat, ctx context.Context) { s.read(ctx, shared) },
			"short programs": (*seat).runProgram,
			"changes":        (*seat).changeKey,
			"short watches":  (*seat).watchBriefly,
			"events":         (*seat).watchOn,
		} {
			seats++
			s := &seat{c, seats, kind + " on " + a.Name(), a.Client}
			s.count(0)
			c.done.Go(func() {
				for harness.Pause(ctx, actEvery*harness.Slowness) {
					act(s, ctx)
				}
			})
		}
	}
	return c
}

func (c *clients) end() {
	c.stop()
	c.done.Wait()
}

func (s *seat) count(answers int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered[s.name] += answers
}

// judge waits until each client has had another answer, ends the clients, and checks their history.
func (c *clients) judge() {
	c.t.Helper()
	c.mu.Lock()
	before := maps.Clone(c.answered)
	c.mu.Unlock()
	lab.Eventually(c.t, "each client gets an answer", 60*time.Second*harness.Slowness, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for name, answers := range c.answered {
			if answers == before[name] {
				return fmt.Errorf("the %s have none", name)
			}
		}
		return nil
	})
	c.end()
	if err := c.history.Check(); err != nil {
		c.t.Errorf("%.4000v", err)
	}
	c.t.Logf("%d operations of objects and watches were judged", c.history.Len())
}

// newChange returns a put or a delete of one of the keys.
func (c *clients) newChange(keys []string) kvtest.Input {
	key := keys[rand.N(len(keys))]
	if rand.N(4) == 0 {
		return kvtest.Input{Kind: kvtest.Delete, Key: key}
	}
	return kvtest.Input{Kind: kvtest.Put, Key: key, Value: fmt.Sprint(c.values.Add(1))}
}

// registers is an object that behaves like keys. The number of a command is its index.
type registers struct {
	*replicated.Object
	state map[string]kvtest.Output
}

func openRegisters(ctx context.Context, t testing.TB, socket *client.Client) (*registers, error) {
	r := &registers{state: map[string]kvtest.Output{}}
	options := replicated.Options{Report: func(err error) { t.Errorf("the object reports: %v", err) }}
	var err error
	r.Object, err = replicated.Open(ctx, socket, "registers", library.JSON(&r.state, r.apply), options)
	return r, err
}

func (r *registers) apply(e raft.Entry) []byte {
	var in kvtest.Input
	if err := json.Unmarshal(e.Data, &in); err != nil {
		panic(err)
	}
	out := kvtest.Output{Index: uint64(e.Index)}
	if in.Kind == kvtest.Delete {
		_, out.Held = r.state[in.Key]
		delete(r.state, in.Key)
	} else {
		r.state[in.Key] = kvtest.Output{Value: in.Value, Index: out.Index}
	}
	result, _ := json.Marshal(out) // its type has no value that fails
	return result
}

func (s *seat) command(ctx context.Context, r *registers) {
	in := s.newChange(objectKeys)
	command, _ := json.Marshal(in) // its type has no value that fails
	call := s.history.Call()
	result, err := r.Propose(ctx, command)
	out := kvtest.Output{Unknown: err != nil}
	if err == nil {
		if err := json.Unmarshal(result, &out); err != nil {
			s.t.Errorf("the result %q: %v", result, err)
		}
		s.count(1)
	}
	s.history.Return(s.id, call, in, out)
}

func (s *seat) read(ctx context.Context, r *registers) {
	ctx, cancel := context.WithTimeout(ctx, readPatience*harness.Slowness)
	defer cancel()
	var seen map[string]kvtest.Output
	call := s.history.Call()
	if r.Read(ctx, func() { seen = maps.Clone(r.state) }) != nil {
		return
	}
	for _, key := range objectKeys {
		s.history.Return(s.id, call, kvtest.Input{Kind: kvtest.Get, Key: key}, seen[key])
	}
	s.count(1)
}

// runProgram begins with the checkpoint, and leaves its state to the agent.
func (s *seat) runProgram(ctx context.Context) {
	r, err := openRegisters(ctx, s.t, s.socket)
	if err != nil {
		if ctx.Err() == nil {
			s.t.Errorf("%s: %v", s.name, err)
		}
		return
	}
	defer r.Close()
	s.read(ctx, r)
	s.command(ctx, r)
	harness.Pause(ctx, 4*actEvery*harness.Slowness) // each end of a program costs a checkpoint
}

func (s *seat) changeKey(ctx context.Context) {
	in := s.newChange(watchedKeys)
	call := s.history.Call()
	var out kvtest.Output
	var err error
	if in.Kind == kvtest.Delete {
		out.Index, err = s.socket.Delete(ctx, in.Key, client.DeleteOptions{})
	} else {
		out.Index, err = s.socket.Put(ctx, in.Key, []byte(in.Value), client.PutOptions{})
	}
	switch {
	case err == nil || client.Code(err) == api.CodeNotFound:
		out.Held = err == nil
		s.count(1)
	case harness.OutcomeOf(err) == harness.Refused:
		return
	default:
		out.Unknown = true
	}
	s.history.Return(s.id, call, in, out)
}

// watcher records one watch.
type watcher struct {
	*seat
	call    int64
	present []kvtest.Event
	watch   *kvtest.Watch // nil before the first mark
	next    uint64
}

func (w *watcher) take(e api.Event) error {
	event := kvtest.Event{Key: e.Key, Index: e.Index}
	if e.Value != nil { // the values are text
		event.Value = *e.Value
	}
	switch e.Kind {
	case api.KindNoLeader:
		return nil
	case api.KindPresent:
		w.present = append(w.present, event)
		return nil
	case api.KindCurrent, api.KindProgress:
		if w.watch == nil {
			w.watch = w.history.Watch(w.id, w.call, watchedKeys, w.present, e.Index)
		}
		w.watch.Reach(e.Index)
	default:
		w.watch.Deliver(event)
		w.count(1)
	}
	w.next = e.Index + 1
	return nil
}

// watchBriefly reads the present keys.
func (s *seat) watchBriefly(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readPatience*harness.Slowness)
	defer cancel()
	w := &watcher{seat: s, call: s.history.Call()}
	errCurrent := errors.New("the present keys are complete")
	err := s.socket.Watch(ctx, client.WatchOptions{Prefix: watchedPrefix, Current: true}, func(e api.Event) error {
		if err := w.take(e); err != nil || w.watch == nil {
			return err
		}
		return errCurrent
	})
	if errors.Is(err, errCurrent) {
		s.count(1)
	}
}

// watchOn keeps one watch through all faults, and resumes it as docs/programs/http.md says.
func (s *seat) watchOn(ctx context.Context) {
	w := &watcher{seat: s, call: s.history.Call()}
	for {
		options := client.WatchOptions{Prefix: watchedPrefix, Progress: true, Current: w.watch == nil, From: w.next}
		err := s.socket.Watch(ctx, options, w.take)
		if ctx.Err() == nil && !client.IsTransient(err) && !client.IsUnreachable(err) {
			s.t.Errorf("%s: %v", s.name, err)
			return
		}
		if w.watch == nil || !harness.Pause(ctx, actEvery) {
			return
		}
	}
}
