package agent

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/app/queue"
)

// machine is the replicated state machine. It encodes its layers into one buffer, whereas each layer by
// itself would copy the snapshot of the layer below.
type machine struct {
	*envelope.App
	locks   *lock.App
	queues  *queue.App
	objects *object.App
	store   *kv.Store // nil if the state of a program lies between the objects and the keys
}

func newMachine(store *kv.Store, program *Program) *machine {
	objects := object.New(program.beside(store), store)
	locks, queues := queue.WithLocks(objects, store)
	m := &machine{App: envelope.New(locks), locks: locks, queues: queues, objects: objects}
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
	return m.store.SharedSnapshot(slices.Concat(m.SnapshotHead(), m.locks.SnapshotHead(), m.objects.SnapshotHead()))
}

// Backup is envelope.App.Backup without the definitions of services.
func (m *machine) Backup() []byte {
	head := slices.Concat(m.BackupHead(), m.locks.BackupHead())
	if m.store == nil {
		return append(head, m.objects.Snapshot()...)
	}
	return m.store.SnapshotAfter(append(head, m.objects.SnapshotHead()...))
}
