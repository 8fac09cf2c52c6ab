package agent

import (
	"encoding/hex"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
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
