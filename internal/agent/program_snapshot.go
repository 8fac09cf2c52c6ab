package agent

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// snapshots is what the agent knows about the snapshots of the App.
type snapshots struct {
	failure atomic.Pointer[error] // of the last one; nil after a success
	owed    atomic.Bool           // one has failed, or the last one is of an older version
}

// snapshot returns the state of the App. The caller holds mu for writing, because a reader may fill a cache.
func (a *programApp) snapshot() ([]byte, error) {
	data, err := appstate.Take(a.app)
	if a.isIncomplete() {
		err = fmt.Errorf("the program has dropped a field of version %d, which is still in force; upgrade or remove the other devices", a.inForce())
	}
	if err != nil {
		a.snapshots.failure.Store(&err)
		return nil, err
	}
	a.snapshots.failure.Store(nil)
	a.checks.size.Store(int64(len(data)))
	return data, nil
}

// isIncomplete reports whether the state lacks a value that an older program may still need. The caller holds mu.
func (a *programApp) isIncomplete() bool { return a.hasDropped && a.inForce() < a.newest }

// unstorable returns why the last snapshot of the App has failed, or nil.
func (p *Program) unstorable() error {
	if p == nil {
		return nil
	}
	if err := p.app.snapshots.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// snapshotFailure implements server.Config.SnapshotFailed.
func (p *Program) snapshotFailure() error {
	if p == nil {
		return nil
	}
	err := p.unstorable()
	if p.app.expected != nil { // a snapshot would drop the commands from which the earlier code gets its state back
		err = errUncheckedReplay
	}
	p.app.snapshots.owed.Store(err != nil)
	return err
}

// makeUpSnapshot takes a snapshot that is owed, once the state allows it. The server would wait for further
// commands, for which the log may have no room.
func (p *Program) makeUpSnapshot(ctx context.Context, s *server.Server) {
	if !p.app.snapshots.owed.Load() || p.unstorable() != nil {
		return
	}
	err := s.Snapshot(ctx) // after a failure in the App, snapshotFailure has the last word
	if p.unstorable() == nil {
		p.app.snapshots.owed.Store(errors.Is(err, raft.ErrBusy) || errors.Is(err, errUncheckedReplay))
	}
}
