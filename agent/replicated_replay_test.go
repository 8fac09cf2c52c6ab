package agent_test

import (
	"bytes"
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
	"unexported field": func(fee int) agent.App {
		var state struct {
			account
			calls int
		}
		return agent.JSON(&state, func(e raft.Entry) []byte { state.calls++; return state.withFee(fee)(e) })
	},
	"lossy": func(fee int) agent.App {
		var state struct {
			account
			Last any
		}
		return agent.JSON(&state, func(e raft.Entry) []byte { state.Last = account{}; return state.withFee(fee)(e) })
	},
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

func TestRenamedFieldOfACheckpointIsAFinding(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.socket, bank(0), "old").Close()
	var state struct{ Total int }
	s.open(p.socket, agent.JSON(&state, func(raft.Entry) []byte { return nil }), replicated.Options{Code: "new"}).Close()
	p.finding("object_unsure", `json:"Sum"`)
	s.open(p.socket, bank(0), replicated.Options{Code: "old"}).propose("5", "15")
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

func TestProgramsThatRanSideBySideStartAgain(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	s.depositTwice(p.forgetful(), bank(0), "own").Close()
	const other = "00000001.00000000.00000000.00000000.00000000"
	s.check(p.socket.HandOver(s.ctx, "o", client.Handover{Build: other, At: api.Position{Lineage: p.object().Lineage, Number: 3}, Has: api.HasNoTime}))
	restarted := s.open(p.socket, bank(0), replicated.Options{Code: "own"})
	restarted.reported("unchecked")
	p.finding("object_unsure", "commands 2 to 3")
	restarted.propose("5", "15")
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

// unsorted encodes its state in another way each time.
type unsorted struct {
	agent.App
	suffix    string // after the JSON
	snapshots int
}

func (u *unsorted) Snapshot() []byte {
	u.snapshots++
	return fmt.Appendf(nil, `{"Noise":"%p %d",%s%s`, u, u.snapshots, u.App.Snapshot()[1:], u.suffix)
}

func (u *unsorted) Restore(data []byte) error {
	return u.App.Restore(bytes.TrimSuffix(data, []byte(u.suffix)))
}

func TestUnsteadySnapshotStopsOnlyOtherCode(t *testing.T) {
	testenv.Slow(t)
	for name, suffix := range map[string]string{"JSON": "", "other bytes": "!"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1, 1)
			p := s.foundPackaged(0)
			program := func() agent.App { return &unsorted{App: largeBank(0), suffix: suffix} }
			s.depositTwice(p.socket, program(), "old").Close()
			s.refused(p.socket, program(), replicated.Options{Code: "new"}, "state is not")
			restarted := s.open(p.socket, program(), replicated.Options{Code: "old"})
			restarted.reported("cannot be checked")
			p.finding("object_unsure", "cannot be checked")
			restarted.propose("5", "15")
		})
	}
}
