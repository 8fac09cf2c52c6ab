package agent_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// beside is a program with the object o.
type beside struct {
	*site
	*replicated.Object
	reports chan error
}

func (s *site) open(c *client.Client, app replicated.App, options replicated.Options) *beside {
	s.t.Helper()
	b := &beside{site: s, reports: make(chan error, 100)}
	options.Report = func(err error) { b.reports <- err }
	var err error
	b.Object, err = replicated.Open(s.ctx, c, "o", app, options)
	s.check(err)
	s.t.Cleanup(b.Close)
	return b
}

func (b *beside) propose(command, want string) {
	b.t.Helper()
	if got, err := b.Propose(b.ctx, []byte(command)); err != nil || string(got) != want {
		b.t.Fatalf("propose %.20q: %q, %v; want %s", command, got, err, want)
	}
}

func (b *beside) reported(parts ...string) {
	b.t.Helper()
	select {
	case err := <-b.reports:
		wantError(b.t, err, parts...)
	case <-b.ctx.Done():
		b.t.Fatalf("no report has %q", parts)
	}
}

func (p *process) object() api.Object {
	p.t.Helper()
	o, err := p.socket.Object(p.ctx, "o")
	p.check(err)
	return o
}

func TestEditedProgramRepeatsNoCommand(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.socket, bank(0), replicated.Options{})
	old.propose("5", "5")
	old.propose("5", "10")
	old.Close()
	s.open(p.socket, bank(1), replicated.Options{}).propose("5", "14")
}

func TestObjectKeepsValuesThatJSONLacks(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.socket, sensor(), replicated.Options{})
	old.propose("nan", `1 [NaN] ["nan"]`)
	old.Close()
	restarted := s.open(p.socket, sensor(), replicated.Options{})
	if o := p.object(); o.Checkpoint != o.Number {
		t.Errorf("the state was not stored: %+v", o)
	}
	restarted.propose("\xff", `2 [NaN 0] ["nan" "\xff"]`)
}

func TestObjectThatCannotBeStoredKeepsItsCommands(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.socket, fragileBank(), replicated.Options{})
	old.propose("-2", "-2")
	old.reported("state.Sum", "it is negative")
	old.propose(strings.Repeat(" ", 20_000), "-2") // a checkpoint falls due
	p.finding("object_stopped", "state.Sum")
	old.Close()

	restarted := s.open(p.socket, fragileBank(), replicated.Options{})
	restarted.reported("state.Sum")
	_, err := p.socket.Append(s.ctx, "o", 1, []byte("3")) // so that no program hands over its state
	s.check(err)
	p.noFinding("object_stopped")
	p.until("the checkpoint that was due", func(st api.Status) bool { return st.Objects[0].Checkpoint == 4 })
	restarted.propose("1", "2")
}

func TestObjectWithALossKeepsItsCommands(t *testing.T) {
	type event struct {
		time.Time
		V int
	}
	events := func() agent.App {
		var state struct{ Last event }
		return agent.JSON(&state, func(raft.Entry) []byte {
			state.Last.V++
			return fmt.Append(nil, state.Last.V)
		})
	}
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.open(p.socket, events(), replicated.Options{})
	old.propose(strings.Repeat(" ", 20_000), "1") // a checkpoint falls due
	old.reported("state.Last.V", `json:"-"`)
	p.finding("object_stopped", "state.Last.V")
	old.Close()
	s.open(p.socket, events(), replicated.Options{}).propose("", "2")
}

func TestProgramWithAnotherStateThanTheCheckpointStops(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	state := &account{}
	applying := make(chan struct{})
	stored := make(chan struct{})
	// The right checkpoint is stored while the program applies the command. Afterwards its own state could be first.
	apply := func(e raft.Entry) []byte {
		select {
		case applying <- struct{}{}:
			<-stored
		case <-t.Context().Done():
		}
		return state.withFee(1)(e)
	}
	wrong := s.open(p.socket, agent.JSON(state, apply), replicated.Options{})
	at, err := p.socket.Append(s.ctx, "o", 1, []byte("5"))
	s.check(err)
	<-applying
	err = p.socket.StoreCheckpoint(s.ctx, "o", at.Position, []byte(`{"Sum":5}`))
	close(stored)
	s.check(err)
	wantError(t, wrong.Wait(s.ctx), "another state", "command 2", "from a map")
	p.finding("object_differs", "object o")
	s.open(p.socket, bank(0), replicated.Options{}).propose("1", "6")
}

// upgradeFails is a state whose second version panics.
type upgradeFails struct{ Sum int }

func (*upgradeFails) Upgrade(int) { panic("boom") }

func TestProgramThatCannotGoOnSaysSo(t *testing.T) {
	for reason, broken := range map[string]func() agent.App{
		"makes Apply panic":      func() agent.App { return agent.JSON(&account{}, func(raft.Entry) []byte { panic("boom") }) },
		"restore the checkpoint": func() agent.App { return agent.JSON(new([]int), nil) },
		"makes Upgrade panic": func() agent.App {
			return agent.Versions(agent.JSON(&upgradeFails{}, func(raft.Entry) []byte { return nil }), nil)
		},
	} {
		t.Run(reason, func(t *testing.T) {
			s := newSite(t, 1, 1)
			p := s.foundPackaged(0)
			s.open(p.socket, bank(0), replicated.Options{}).Close()
			_, err := p.socket.Append(s.ctx, "o", 1, []byte("5"))
			s.check(err)
			_, err = replicated.Open(s.ctx, p.socket, "o", broken(), replicated.Options{})
			wantError(t, err, reason)
			if stopped := p.object().Stopped; !strings.Contains(fmt.Sprint(stopped), reason) {
				t.Errorf("the agent knows %v", stopped)
			}
			corrected := s.open(p.socket, bankV2(), replicated.Options{})
			if stopped := p.object().Stopped; len(stopped) > 0 {
				t.Errorf("after the correction, the agent knows %v", stopped)
			}
			corrected.propose("2", "6")
			_, err = replicated.Open(s.ctx, p.socket, "o", bank(0), replicated.Options{})
			if stopped := p.object().Stopped; !errors.Is(err, replicated.ErrOutdated) || !strings.Contains(fmt.Sprint(stopped), "newer version") {
				t.Errorf("an outdated program: %v, and the agent knows %v", err, stopped)
			}
		})
	}
}

func TestObjectIsReadWithoutALeader(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	a.voters(2)
	sumOf := func(o *beside, state *account) (sum int) {
		s.check(o.ReadStale(func() { sum = state.Sum }))
		return sum
	}
	state := &account{}
	running := s.open(a.socket, agent.JSON(state, state.withFee(0)), replicated.Options{})
	running.propose("5", "5")
	b.stop()
	a.until("no leader", func(st api.Status) bool { return st.Cluster.Leader == "" })

	later := &account{}
	started := s.open(a.socket, agent.JSON(later, later.withFee(0)), replicated.Options{Stale: true})
	if sumOf(running, state) != 5 || sumOf(started, later) != 5 {
		t.Errorf("the sums are %d and %d", sumOf(running, state), sumOf(started, later))
	}
	s.runPackaged(1)
	started.propose("1", "6")
}
