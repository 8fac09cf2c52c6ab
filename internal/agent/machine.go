package agent

import (
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
)

// machine is the replicated state machine. It encodes its layers into one buffer, whereas each layer by
// itself would copy the snapshot of the layer below.
type machine struct {
	*envelope.App
	locks *lock.App
	store *kv.Store // nil if the state of a program lies between the locks and the keys
}

func newMachine(store *kv.Store, program *Program) *machine {
	locks := lock.New(program.beside(store))
	m := &machine{App: envelope.New(locks), locks: locks}
	if program == nil {
		m.store = store
	}
	return m
}

// Snapshot implements server.App.
func (m *machine) Snapshot() []byte {
	if m.store == nil {
		return m.App.Snapshot()
	}
	return m.store.SharedSnapshot(append(m.SnapshotHead(), m.locks.SnapshotHead()...))
}

// Backup is envelope.App.Backup.
func (m *machine) Backup() []byte {
	if m.store == nil {
		return m.App.Backup()
	}
	return m.store.SnapshotAfter(append(m.BackupHead(), m.locks.SnapshotHead()...))
}
