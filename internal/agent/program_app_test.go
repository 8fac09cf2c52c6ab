package agent

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
)

// fixedApp has two versions and one state.
type fixedApp struct{ probeApp }

func (fixedApp) Snapshot() []byte                    { return []byte("s") }
func (fixedApp) Version() int                        { return 2 }
func (fixedApp) ApplyVersion(int, raft.Entry) []byte { return nil }

func TestProgramFormats(t *testing.T) {
	b := (&Program{app: newProgramApp(fixedApp{})}).beside(kv.New(kv.Options{}))
	got := hex.EncodeToString(b.Snapshot())
	b.Apply(raft.Entry{Index: 1, Term: 1, Kind: raft.EntryCommand, Data: encodeVersion(2)})
	got += " " + hex.EncodeToString(encodeVersion(2)) + " " + hex.EncodeToString(b.Snapshot())
	if got != "100173010000 1202 12020173010100" {
		t.Errorf("the formats have changed: %s", got)
	}
}

func TestSnapshotsStayAmongTheirKind(t *testing.T) {
	kinds := []*Program{nil, {app: newProgramApp(fixedApp{})}}
	for i, from := range kinds {
		for j, to := range kinds {
			if got := to.acceptsSnapshot(newMachine(kv.New(kv.Options{}), from).Snapshot()); got != (i == j) {
				t.Errorf("from kind %d to kind %d: accepted is %v", i, j, got)
			}
		}
	}
}

type sumApp struct {
	fixedApp
	sums map[string]uint64
}

func (s sumApp) FirstSnapshot() []byte       { return s.Snapshot() }
func (sumApp) Grown() bool                   { return false }
func (sumApp) Scratch() appstate.App         { return nil }
func (s sumApp) Sums(bool) map[string]uint64 { return s.sums }

func TestEditIsFoundWhileAVersionThatDropsAFieldWaits(t *testing.T) {
	file := outcomeFile(filepath.Join(t.TempDir(), outcomeName))
	var log []raft.Entry
	run := func(newest int, sums map[string]uint64) *programApp {
		p := &Program{app: newProgramApp(sumApp{sums: sums})}
		p.app.outcomeFile, p.app.newest = file, newest
		p.app.expectOutcome(log)
		log = append(log, raft.Entry{Index: raft.Index(len(log) + 1), Term: 1})
		for _, e := range log {
			p.app.change(e, func() error { return nil })
			p.app.passOutcome(e.Index)
		}
		if err := p.app.endRun(); err != nil {
			t.Fatal(err)
		}
		return p.app
	}
	run(1, map[string]uint64{"Old number": 1})
	for range 2 {
		if a := run(2, map[string]uint64{"New number": 1}); a.failed != nil || !a.isIncomplete() {
			t.Fatalf("the state counts as whole, or has the error %v", a.failed)
		}
	}
	if run(2, map[string]uint64{"New number": 2}).failed == nil {
		t.Error("the edit passes")
	}
}

func TestNoSnapshotStoresAnUncheckedReplay(t *testing.T) {
	log := []raft.Entry{{Index: 1, Term: 1, Time: 5}, {Index: 2, Term: 1, Time: 7}}
	whole := outcome{at: idOf(log[1]), version: 1, seal: "0123"}.encode()
	for name, c := range map[string]struct {
		file  []byte
		waits bool
	}{
		"an outcome":                  {whole, true},
		"one over a longer one":       {append(slices.Clone(whole), "ef 0\n"...), true},
		"a torn one":                  {bytes.Replace(whole, []byte("0123"), []byte("0124"), 1), false},
		"one of another cluster":      {outcome{at: entryID{2, 1, 9}, version: 1, seal: "0123"}.encode(), false},
		"one beyond the device's log": {outcome{at: entryID{3, 1, 7}, version: 1, seal: "0123"}.encode(), false},
	} {
		p := &Program{app: newProgramApp(fixedApp{})}
		p.app.outcomeFile = outcomeFile(filepath.Join(t.TempDir(), outcomeName))
		if err := os.WriteFile(string(p.app.outcomeFile), append(appRun{}.encode(), c.file...), 0o600); err != nil {
			t.Fatal(err)
		}
		p.app.expectOutcome(log)
		b := p.beside(kv.New(kv.Options{}))
		for i, e := range log {
			b.Apply(e)
			if err := p.snapshotFailure(); (err != nil) != (c.waits && i == 0) {
				t.Errorf("with %s, a snapshot at index %d has the error %v", name, e.Index, err)
			}
		}
	}
}
