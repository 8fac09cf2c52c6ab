package agent

import (
	"bytes"
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

func TestMachineSharesOneSnapshotWithItsState(t *testing.T) {
	store := kv.New(kv.Options{})
	m := newMachine(store, nil)
	command, err := kv.Put("door", []byte("open"), nil)
	if err == nil {
		command, err = envelope.Command("key", 0, command)
	}
	if err != nil {
		t.Fatal(err)
	}
	m.Apply(raft.Entry{Index: 1, Term: 1, Kind: raft.EntryCommand, Data: command})
	m.Apply(raft.Entry{Index: 2, Term: 1, Kind: raft.EntryCommand, Data: envelope.RestorePlan{Size: 9}.Begin()})
	if !bytes.Equal(m.Backup(), m.App.Backup()) || !bytes.Equal(m.Snapshot(), m.App.Snapshot()) {
		t.Error("the layers by themselves encode other bytes")
	}
	snapshot := m.Snapshot()
	if value, _, _ := store.Get("door"); string(value) != "open" || &value[3] != &snapshot[len(snapshot)-1] {
		t.Errorf("the value %q is no part of the snapshot", value)
	}
}

func TestTheEnvelopeFollowsTheLevelOfTheLocks(t *testing.T) {
	var locks envelope.Leveled = newMachine(kv.New(kv.Options{}), nil).locks
	if locks.Level() >= envelope.LevelOutOfOrder || envelope.LevelOutOfOrder != lock.LevelObjects {
		t.Errorf("a new cluster has level %d, the envelope asks for %d, and Propose raises to %d", locks.Level(), envelope.LevelOutOfOrder, lock.LevelObjects)
	}
}

func TestLevelOfPromisesIsTheSameInBothPackages(t *testing.T) {
	if envelope.LevelPromises != lock.LevelPromises {
		t.Errorf("the envelope asks for level %d, and the locks call it %d", envelope.LevelPromises, lock.LevelPromises)
	}
}
