package agent_test

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("the error is %v, want %q", err, part)
		}
	}
}

func TestStateOfWhichNothingIsStoredIsRefused(t *testing.T) {
	t.Parallel()
	app := agent.Versions(agent.JSON(&struct{ total int }{}, nil), nil)
	_, err := agent.New(agent.Config{App: app, Dir: testenv.ShortDir(t)})
	wantError(t, err, "state.total", "export")
	_, err = replicated.Open(t.Context(), client.New("none"), "sum", app, replicated.Options{})
	wantError(t, err, "state.total", "export")
}

// sensor keeps each command as text and as a number, and counts in an interface.
func sensor() agent.App {
	var state struct {
		Texts    []string
		Readings []float64
		Counts   map[string]any
	}
	state.Counts = map[string]any{}
	return agent.JSON(&state, func(e raft.Entry) []byte {
		reading, _ := strconv.ParseFloat(string(e.Data), 64) // other texts count as 0
		n, _ := state.Counts["n"].(int)
		state.Counts["n"] = n + 1
		state.Texts = append(state.Texts, string(e.Data))
		state.Readings = append(state.Readings, reading)
		return fmt.Appendf(nil, "%d %v %+q", n+1, state.Readings, state.Texts)
	})
}

func TestValuesThatJSONLacksOutlastASnapshot(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.run(0, sensor())
	p.propose("nan", `1 [NaN] ["nan"]`)
	p.propose("\xff", `2 [NaN 0] ["nan" "\xff"]`)
	p.snapshot()
	p.stop()
	s.run(0, sensor()).propose("-inf", `3 [NaN 0 -Inf] ["nan" "\xff" "-inf"]`)
}

// fragile is a sum that cannot be stored while it is negative.
type fragile int

func (f fragile) MarshalJSON() ([]byte, error) {
	if f < 0 {
		return nil, errors.New("it is negative")
	}
	return strconv.AppendInt(nil, int64(f), 10), nil
}

func fragileBank() agent.App {
	var state struct{ Sum fragile }
	return agent.JSON(&state, func(e raft.Entry) []byte {
		n, _ := strconv.Atoi(strings.TrimSpace(string(e.Data))) // other commands add nothing
		state.Sum += fragile(n)
		return fmt.Append(nil, int(state.Sum))
	})
}

func TestStateThatCannotBeStoredKeepsItsCommands(t *testing.T) {
	s := newSite(t, 1, 1)
	s.configs[0].Settings["limits.log_bytes"] = "1MiB"
	p := s.run(0, fragileBank())
	p.propose("5", "5")
	good := p.backup()
	p.propose("-7", "-2")
	for range 10 { // a snapshot falls due
		p.propose(strings.Repeat(" ", 50_000), "-2")
	}
	p.finding("state_unstorable", "state.Sum")
	wantError(t, p.agent.Snapshot(s.ctx), "state.Sum", "it is negative")
	_, _, err := p.socket.Backup(s.ctx, client.BackupOptions{})
	wantError(t, err, "state.Sum")
	p.stop()

	p = s.run(0, fragileBank())
	p.propose("3", "1")
	p.noFinding("state_unstorable")
	p.until("the snapshot that was due", func(st api.Status) bool { return st.Storage.Snapshot > 10 })

	p.propose("-7", "-6")
	s.check(p.restore(good))
	p.propose("1", "6")
}

// countingBank has a statistic that JSON does not keep.
func countingBank() agent.App {
	var state struct {
		Sum   int
		Calls atomic.Int64
	}
	return agent.JSON(&state, func(e raft.Entry) []byte {
		n, _ := strconv.Atoi(string(e.Data)) // other commands add nothing
		state.Sum += n
		state.Calls.Add(1)
		return fmt.Append(nil, state.Sum)
	})
}

func TestLossKeepsTheCommandsUntilTheLogNeedsRoom(t *testing.T) {
	s := newSite(t, 1, 1)
	s.configs[0].Settings["limits.log_bytes"] = "1MiB"
	p := s.run(0, countingBank())
	p.propose("5", "5")
	before := p.until("a status", func(api.Status) bool { return true }).Storage.Snapshot
	fill := func(commands int) {
		for range commands {
			p.propose(strings.Repeat(" ", 50_000), "5")
		}
	}
	fill(8) // a snapshot falls due
	if st := p.finding("state_lossy", "state.Calls"); st.Storage.Snapshot != before {
		t.Errorf("a snapshot at %d has replaced the commands", st.Storage.Snapshot)
	}
	fill(40) // twice the log
	p.snapshot()
	p.stop()
	s.run(0, countingBank()).propose("1", "6")
}

// cached is a state that was right before snapshots were checked.
type cached struct {
	mu      sync.Mutex
	Values  map[string]any
	Scratch float64 `json:"-"`
	doubled map[float64]float64
}

func cachedBank() agent.App {
	state := &cached{Values: map[string]any{"sum": 0}}
	return agent.JSON(state, func(e raft.Entry) []byte {
		state.mu.Lock()
		defer state.mu.Unlock()
		n, _ := strconv.ParseFloat(string(e.Data), 64) // other commands add nothing
		sum := state.Values["sum"].(float64) + n
		state.Values["sum"] = sum
		state.Scratch = math.NaN()
		state.doubled = map[float64]float64{sum: 2 * sum}
		return fmt.Append(nil, sum)
	})
}

func TestStateWithACacheIsStoredAfterAWarning(t *testing.T) {
	s := newSite(t, 1, 1)
	var log lockedText
	s.configs[0].Log = &log
	p := s.run(0, cachedBank())
	p.propose("5", "5")
	p.snapshot()
	if text := log.String(); strings.Count(text, "state.doubled") != 1 {
		t.Errorf("the log does not name the field once:\n%s", text)
	}
	p.stop()
	s.run(0, cachedBank()).propose("1", "6")
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestNewFieldKeepsItsFirstValue(t *testing.T) {
	t.Parallel()
	state := struct{ Sum, Limit int }{Sum: 1, Limit: 60}
	if err := agent.JSON(&state, nil).Restore([]byte(`{"Sum":0}`)); err != nil || state.Sum != 0 || state.Limit != 60 {
		t.Errorf("%+v, %v", state, err)
	}
}
