package agent_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

var padding = strings.Repeat("x", 2*api.SmallStateBytes)

func largeBank(fee int) agent.App {
	state := struct {
		account
		Padding string
	}{Padding: padding}
	return agent.JSON(&state, state.withFee(fee))
}

// ownEncoding hides that an App is agent.JSON.
type ownEncoding struct{ agent.App }

// sealedBanks has the programs whose state is not stored after each command.
var sealedBanks = map[string]func(fee int) agent.App{
	"large":        largeBank,
	"own encoding": func(fee int) agent.App { return ownEncoding{largeBank(fee)} },
}

func (s *site) refused(c *client.Client, app replicated.App, options replicated.Options, parts ...string) {
	s.t.Helper()
	options.Report = func(error) {}
	_, err := replicated.Open(s.ctx, c, "o", app, options)
	if !errors.Is(err, replicated.ErrEdited) {
		s.t.Fatalf("the program starts with %v", err)
	}
	wantError(s.t, err, parts...)
}

// forget makes the agent keep no outcome of a request, as at a power cut.
func forget(r *http.Request) {
	if q := r.URL.Query(); q.Has("has") && q.Get("now") != "true" {
		q.Set("has", api.HasNoTime)
		r.URL.RawQuery = q.Encode()
	}
}

func (p *process) forgetful() *client.Client {
	return p.through(func(_ http.ResponseWriter, r *http.Request) bool { forget(r); return false })
}

func (s *site) depositTwice(c *client.Client, app replicated.App, code string) *beside {
	s.t.Helper()
	b := s.open(c, app, replicated.Options{Code: code})
	b.propose("5", "5")
	b.propose("5", "10")
	return b
}

func TestEditThatWouldChangeThePastIsRefused(t *testing.T) {
	testenv.Slow(t)
	for name, program := range sealedBanks {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1, 1)
			p := s.foundPackaged(0)
			s.depositTwice(p.socket, program(0), "").Close()
			s.refused(p.socket, program(1), replicated.Options{}, "commands 2 to 3", "is not as their callers saw it")
			p.finding("object_stopped", "EDGERAFT_REPLAY=o:3")
			s.open(p.socket, program(0), replicated.Options{Stale: true}).Close()
			s.open(p.socket, program(1), replicated.Options{}).propose("5", "14")
		})
	}
}

func TestNewFieldPassesTheSeal(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	state := struct {
		Limit int
		account
		Padding string
	}{Limit: 60}
	s.open(p.socket, agent.JSON(&state, state.withFee(0)), replicated.Options{Code: "new"}).propose("5", "15")
}

func TestFieldOfAnotherFormNeedsAVersion(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	s.refused(p.socket, ownEncoding{largeBank(1)}, replicated.Options{Code: "new"}, "state is not")
	s.open(p.socket, agent.Versions(ownEncoding{largeBank(0)}, func(raft.Entry) []byte { return []byte("v2") }), replicated.Options{}).propose("", "v2")
}

func TestRenamedFieldIsRefused(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	var state struct {
		Total   int
		Padding string
	}
	s.refused(p.socket, agent.JSON(&state, func(raft.Entry) []byte { state.Total++; return nil }), replicated.Options{Code: "new"}, "state.Total")
}

func TestRemovedFieldIsRefused(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	var state struct{ Padding string }
	s.refused(p.socket, agent.JSON(&state, func(raft.Entry) []byte { return nil }), replicated.Options{Code: "new"}, "a field that this program lacks")
}

func TestRenamedFieldOfACheckpointNeedsAVersion(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, bank(0), "old").Close()
	_, err := replicated.Open(s.ctx, p.socket, "o", renamedBank(), replicated.Options{Code: "new"})
	wantError(t, err, `json:"Sum"`, "agent.Versions")
	p.finding("object_stopped", `json:"Sum"`)
	old := s.open(p.socket, bank(0), replicated.Options{Code: "old"})
	old.propose("5", "15")
	old.Close()
	s.open(p.socket, withVersion(renamedBank()), replicated.Options{}).propose("", "v2")
}

func TestCloseEndsTheWaitForAnAgent(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	var isAway atomic.Bool
	asked := make(chan struct{}, 1)
	c := p.through(func(w http.ResponseWriter, _ *http.Request) bool {
		if !isAway.Load() {
			return false
		}
		select {
		case asked <- struct{}{}:
		default:
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"error":{"code":"stopping","message":"the agent stops"}}`)
		return true
	})
	program := s.open(c, bank(0), replicated.Options{})
	isAway.Store(true)
	go func() { <-asked; program.Close() }()
	if err := program.Read(s.ctx, func() {}); !errors.Is(err, replicated.ErrClosed) {
		t.Errorf("the read ends with %v", err)
	}
}

func TestRunningProgramStoresTheStateForAnEditedOne(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	s.depositTwice(a.forgetful(), largeBank(0), "old")
	s.open(b.socket, largeBank(1), replicated.Options{Code: "new"}).propose("5", "14")
}

func TestUnrecordedOutcomeNeedsTheSameCode(t *testing.T) {
	testenv.Slow(t)
	for name, program := range map[string]func(int) agent.App{"small": bank, "large": largeBank} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1, 1)
			p := s.foundPackaged(0)
			s.depositTwice(p.forgetful(), program(0), "old").Close()
			s.refused(p.socket, program(1), replicated.Options{Code: "new"}, "commands 2 to 3 was not recorded")
			s.open(p.socket, program(0), replicated.Options{Code: "old"}).Close()
			s.open(p.socket, program(0), replicated.Options{Code: "newer"}).propose("5", "15")
		})
	}
}

func TestCommandThatNoCallerSawNeedsNoRecord(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	p.depositByCurl()
	s.open(p.socket, largeBank(0), replicated.Options{Code: "new"}).propose("5", "20")
}

func TestAgentThatStopsEndsTheRecords(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	old := s.depositTwice(p.socket, largeBank(0), "old")
	p.depositByCurl() // as if it were on its way
	p.stop()
	old.Close()
	s.open(s.runPackaged(0).socket, largeBank(0), replicated.Options{Code: "new"}).propose("5", "20")
}

func TestCallerSeesNoOutcomeThatTheAgentLacks(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	c := p.through(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("has") != api.HasState || r.URL.Query().Get("number") != "2" {
			return false
		}
		cancel()
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"error":{"code":"stopping","message":"the agent stops"}}`)
		return true
	})
	if result, err := s.open(c, bank(0), replicated.Options{}).Propose(ctx, []byte("5")); !errors.Is(err, replicated.ErrResultLost) {
		t.Errorf("the caller gets %q, %v", result, err)
	}
}

func TestNewStreamHandsTheOutcomeOverAgain(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	var forgets atomic.Bool
	forgets.Store(true)
	c := p.through(func(_ http.ResponseWriter, r *http.Request) bool {
		if forgets.Load() {
			forget(r)
		}
		return false
	})
	old := s.depositTwice(c, largeBank(0), "old")
	p.stop()
	forgets.Store(false)
	p = s.runPackaged(0)
	p.awaitWriters(func(found api.Writers) bool { return len(found.Writers) == 1 && found.Writers[0].Number == 3 })
	old.Close()
}

func TestDeletedObjectLeavesNoRecord(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, largeBank(0), "old").Close()
	s.open(p.socket, largeBank(0), replicated.Options{}).Close()
	s.check(p.socket.DeleteObject(s.ctx, "o"))
	s.open(p.socket, largeBank(1), replicated.Options{Code: "new"}).Close()
	if found, err := p.socket.Writers(s.ctx, "o", false); err != nil || len(found.Writers) > 0 {
		t.Errorf("a new object has the writers %+v: %v", found.Writers, err)
	}
}

func TestStaleStartIsCheckedWhenALeaderIsBack(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 3, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	c := s.runPackaged(2)
	a.voters(3)
	s.open(c.socket, largeBank(0), replicated.Options{}).Close()
	c.stop()
	s.depositTwice(a.socket, largeBank(0), "").Close()
	s.open(a.socket, largeBank(0), replicated.Options{}).Close() // the agent stores the seal before it answers
	a.stop()
	b.stop()
	c = s.startPackaged(2)
	edited := s.open(c.socket, largeBank(1), replicated.Options{Stale: true})
	s.startPackaged(0)
	if err := edited.Wait(s.ctx); !errors.Is(err, replicated.ErrEdited) {
		t.Errorf("the program ends with %v", err)
	}
}

func TestStaleStartIsRefusedWithoutALeader(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	b := s.runPackaged(1)
	a.voters(2)
	s.depositTwice(a.socket, largeBank(0), "").Close()
	s.open(a.socket, largeBank(0), replicated.Options{}).Close()
	b.stop()
	s.refused(a.socket, largeBank(1), replicated.Options{Stale: true}, "state.Sum")
}

func TestReplayThatCannotBeCheckedIsRefused(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.open(p.socket, bank(0), replicated.Options{}).Close()
	p.depositByCurl()
	const unknown = "00000000.00000000.00000000.00000000.00000000"
	s.check(p.socket.HandOver(s.ctx, "o", client.Handover{Build: unknown, At: api.Position{Lineage: p.object().Lineage, Number: 2}, Has: api.HasNoTime}))
	s.refused(p.socket, bank(0), replicated.Options{}, "cannot be compared", "Options.Code", "EDGERAFT_REPLAY=o:2")
}

func TestNewFieldOfALargeStateIsStored(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.open(p.socket, largeBank(0), replicated.Options{}).Close()
	for start := 1; start <= 2; start++ {
		state := struct {
			account
			Padding string
			Since   int
		}{Since: start}
		program := s.open(p.socket, agent.JSON(&state, state.withFee(0)), replicated.Options{})
		program.propose("5", fmt.Sprint(5*start))
		program.Close()
		if state.Since != 1 {
			t.Errorf("at start %d, the field is %d", start, state.Since)
		}
	}
}
