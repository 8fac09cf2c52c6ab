package lease

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// With this TTL, a program gets SIGTERM 6,000 ms after the request for its last renewal, and SIGKILL after 7,000 ms.
// Its Term has KillAt after 7,500 ms and Deadline after 8,000 ms.
const ttl = 10 * second

var (
	boiler   = api.Lock{Name: "boiler", Token: 7, TTLMS: int64(ttl)}
	errTest  = errors.New("it failed")
	noAnswer = Reply{Err: errTest}
	lost     = Reply{Err: errTest, Code: api.CodeLockLost}
)

// scene drives a Machine by hand, and keeps the actions of its last steps.
type scene struct {
	*Machine
	t       *testing.T
	clock   raft.Time
	actions []Action
}

func newScene(t *testing.T, cfg Config) *scene {
	cfg.Name = "boiler"
	cfg.StopTimeout = 3 * second
	if cfg.Wait == 0 {
		cfg.Wait = Forever
	}
	return &scene{Machine: New(cfg), t: t, clock: minute}
}

// running returns a scene whose program has just come up.
func running(t *testing.T, cfg Config) *scene {
	s := newScene(t, cfg)
	s.send(Begin{})
	return s.takeAndStart()
}

func (s *scene) takeAndStart() *scene {
	s.t.Helper()
	return s.send(Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{}, Started{}, Progressed{Up: true}).is(Running)
}

func (s *scene) send(events ...Event) *scene {
	s.actions = nil
	for _, e := range events {
		s.actions = append(s.actions, s.Step(s.clock, e)...)
	}
	return s
}

// pass lets time pass without a renewal, and sends the ticks that the machine asks for.
func (s *scene) pass(d raft.Time) *scene {
	s.actions = nil
	end := s.clock + d
	for next := s.Next(); next != 0 && next <= end; next = s.Next() {
		s.clock = max(s.clock, next)
		s.actions = append(s.actions, s.Step(s.clock, Tick{})...)
	}
	s.clock = end
	return s
}

// passRenewed lets whole seconds pass, with a renewal after each.
func (s *scene) passRenewed(d raft.Time) *scene {
	var all []Action
	for range d / second {
		all = append(all, s.pass(second).actions...)
		all = append(all, s.send(Beat{}, Renewed{}).actions...)
	}
	s.actions = all
	return s
}

func (s *scene) is(want State) *scene {
	s.t.Helper()
	if s.State() != want {
		s.t.Fatalf("the state is %v, not %v, after %s", s.State(), want, s)
	}
	return s
}

// does checks that the last steps have these actions, in this order.
func (s *scene) does(want ...Action) *scene {
	s.t.Helper()
	rest := s.actions
	for _, a := range want {
		i := slices.IndexFunc(rest, func(got Action) bool { return reflect.DeepEqual(got, a) })
		if i < 0 {
			s.t.Fatalf("no %T%+[1]v in its place among %s", a, s)
		}
		rest = rest[i+1:]
	}
	return s
}

// doesNo checks that the last steps have no action of the type of one of these.
func (s *scene) doesNo(kinds ...Action) *scene {
	s.t.Helper()
	for _, kind := range kinds {
		if slices.ContainsFunc(s.actions, func(a Action) bool { return fmt.Sprintf("%T", a) == fmt.Sprintf("%T", kind) }) {
			s.t.Fatalf("%T among %s", kind, s)
		}
	}
	return s
}

func (s *scene) finishes(code int, err error) {
	s.t.Helper()
	s.is(Done)
	if end := s.actions[len(s.actions)-1].(Finish); end.Code != code || !errors.Is(end.Err, err) {
		s.t.Fatalf("it ends with %+v, not with %d and %v", end, code, err)
	}
}

func (s *scene) String() (text string) {
	for _, a := range s.actions {
		text += fmt.Sprintf("\n%T%+[1]v", a)
	}
	return text
}
