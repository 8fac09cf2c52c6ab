package lock

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// Inner is the App beside the locks.
type Inner interface {
	envelope.Inner
	envelope.Adopter
}

// App is a state machine with locks and an inner App. It is the inner App of an envelope. Commands
// of this package change the locks. The inner App gets all other commands.
//
// A snapshot is the encoded State (snapshot.go), followed by the inner App's snapshot.
type App struct {
	State
	inner Inner
	onEnd []func(token raft.Index)
}

// New returns an App without locks.
func New(inner Inner) *App { return &App{inner: inner} }

// Apply takes the next committed entry. For a command of this package it returns an
// Outcome.
func (a *App) Apply(e raft.Entry) []byte {
	a.mu.Lock()
	a.term = e.Term
	a.mu.Unlock()
	if e.Kind != raft.EntryCommand || !isCommand(e.Data) {
		return a.inner.Apply(e)
	}
	before := a.Locks()
	outcome := a.apply(e)
	a.reportEnded(before)
	e.Kind, e.Data = raft.EntryNoOp, nil
	a.inner.Apply(e)
	return []byte{byte(outcome)}
}

// IsFencedOff implements envelope.Fencer.
func (a *App) IsFencedOff(result []byte) bool { return kv.IsLockLost(result) }

// Due returns the time of the inner App. No lock expires by cluster time.
func (a *App) Due() raft.Time { return a.inner.Due() }

// Snapshot returns the whole state as bytes.
func (a *App) Snapshot() []byte { return slices.Concat(a.SnapshotHead(), a.inner.Snapshot()) }

// SnapshotHead returns the part of a Snapshot that precedes the inner App's.
func (a *App) SnapshotHead() []byte {
	a.mu.RLock()
	own := stored{Level: a.level, Locks: a.locks, Settings: a.settings}
	a.mu.RUnlock()
	return own.encode()
}

// BackupHead is SnapshotHead without the settings. Adopt ignores them, and a service's check in them is only for
// root, whereas other users may take a backup.
func (a *App) BackupHead() []byte {
	a.mu.RLock()
	own := stored{Level: a.level, Locks: a.locks}
	a.mu.RUnlock()
	return own.encode()
}

// Restore replaces the whole state by the state in a Snapshot. After an error the state is
// unchanged.
func (a *App) Restore(data []byte) error {
	own, inner, err := split(data)
	if err != nil {
		return err
	}
	if err := a.inner.Restore(inner); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.level = own.Level
	a.settings = own.Settings
	a.set(own.Locks)
	return nil
}

// Adopt replaces the state of the inner App by the state in a backup. The locks are unchanged,
// because the locks in the backup name old owners. So are the settings, which only root may change.
func (a *App) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	own, inner, err := split(data)
	if err != nil {
		return err
	}
	if level := own.levelToAdopt(); level > a.Level() {
		return fmt.Errorf("the backup needs level %d: %w", level, wire.ErrVersion) // as a member below that level decides
	}
	return a.inner.Adopt(inner, taken, e)
}
