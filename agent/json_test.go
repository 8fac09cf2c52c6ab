package agent_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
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

func TestUnexportedFieldRefusesTheStart(t *testing.T) {
	t.Parallel()
	var state struct {
		Last   string
		nextID int
	}
	app := agent.Versions(agent.JSON(&state, nil), nil)
	_, err := agent.New(agent.Config{App: app, Dir: testenv.ShortDir(t)})
	wantError(t, err, "state.nextID", "export", "Upgrade of a new version")
	_, err = replicated.Open(t.Context(), client.New("none"), "ids", app, replicated.Options{})
	wantError(t, err, "state.nextID", "export")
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

// renamedBank is bank after its field was renamed.
func renamedBank() agent.App {
	var state struct{ Total int }
	return agent.JSON(&state, func(raft.Entry) []byte { return fmt.Append(nil, state.Total) })
}

// withVersion adds a version that answers v2. It wraps the App, as programs may.
func withVersion(app agent.App) agent.App {
	return agent.Versions(ownEncoding{app}, func(raft.Entry) []byte { return []byte("v2") })
}

func TestRenamedFieldOfASnapshotNeedsAVersion(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.run(0, bank(0))
	p.propose("5", "5")
	p.snapshot()
	p.stop()
	s.run(0, renamedBank()).failure(`json:"Sum"`)
	p = s.run(0, bank(0))
	p.propose("5", "10")
	before := p.until("a status", func(api.Status) bool { return true }).Storage.Snapshot
	p.stop()
	p = s.run(0, withVersion(renamedBank()))
	p.until("a snapshot of version 2", func(st api.Status) bool { return st.State.App.Version == 2 && st.Storage.Snapshot > before })
	p.propose("", "v2")
}

func TestRestoreInTheLogIsNotUndoneByAnEdit(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.run(0, bank(0))
	p.propose("5", "5")
	backup := p.backup()
	p.propose("-5", "0")
	p.snapshot() // has no value that the edit drops
	s.check(p.restore(backup))
	p.stop()
	s.run(0, renamedBank()).failure(`json:"Sum"`)
}

func TestBackupWithAFieldThatTheProgramLacksIsRefused(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.run(0, bank(0))
	p.propose("5", "5")
	backup := p.backup()
	p.stop()
	s.configs[0].Dir = testenv.ShortDir(t)
	p = s.run(0, renamedBank())
	wantError(t, p.restore(backup), "nothing was restored", `json:"Sum"`)
	p.propose("", "0")
}

func TestRollbackKeepsAFieldThatTheNewVersionDrops(t *testing.T) {
	for name, prepare := range map[string]func(*process){"of a snapshot": (*process).snapshot, "of the log": func(*process) {}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 2, 2)
			a := s.run(0, bank(0))
			s.run(1, bank(0))
			a.voters(2)
			a.propose("5", "5")
			prepare(a)
			a.stop()
			for range 2 { // the first run must leave the evidence
				a = s.run(0, agent.Versions(renamedBank(), nil))
				s.check(a.agent.Read(s.ctx, func() {}))
				a.finding("state_unstorable", "version 1, which is still in force")
				a.stop()
			}
			s.run(0, bank(0)).propose("1", "6")
		})
	}
}

func TestNewFieldKeepsItsFirstValue(t *testing.T) {
	t.Parallel()
	state := struct{ Sum, Limit int }{Sum: 1, Limit: 60}
	if err := agent.JSON(&state, nil).Restore([]byte(`{"Sum":0}`)); err != nil || state.Sum != 0 || state.Limit != 60 {
		t.Errorf("%+v, %v", state, err)
	}
}
