package agent

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// formatProgram is the first byte of each command of the program, and of each snapshot with its state.
// The commands of app/kv and app/lock begin with other bytes.
const formatProgram = 16

// ProgramCommand returns the command in data, if it is a command of a program that contains the agent.
func ProgramCommand(data []byte) (command []byte, ok bool) {
	if len(data) == 0 || data[0] != formatProgram {
		return nil, false
	}
	return data[1:], true
}

func encodeProgramCommand(command []byte) []byte { return append([]byte{formatProgram}, command...) }

// EncodeCommand returns the stored form of a command from the socket. A program's App gets that command.
func (a *agent) EncodeCommand(command []byte) []byte {
	if a.program == nil {
		return kv.Command(command)
	}
	return encodeProgramCommand(command)
}

// HasOwnApp reports whether the commands from the socket go to the App of a program.
func (a *agent) HasOwnApp() bool { return a.program != nil }

// NeedsIndexPerCommand names the reader for which the commands of a batch would look like repetitions of the first.
func (a *agent) NeedsIndexPerCommand() string {
	switch {
	case a.program != nil:
		return "the App of this agent"
	case a.cfg.Bridge.Propose:
		return "the bridge (bridge.propose)"
	}
	return ""
}

// App is the state machine of a program that contains the agent.
type App interface {
	Apply(e raft.Entry) []byte
	Snapshot() []byte
	Restore(data []byte) error
}

// programApp guards the program's state machine with a lock.
type programApp struct {
	mu     sync.RWMutex
	app    App
	first  []byte // a snapshot of the first state
	newest int    // the newest version that app has
	failed error  // why the state is unusable
	stack  []byte // of the panic in failed

	hasDropped bool // the program lacks a value of an older version; replace and checkReplay set it

	outcomeFile outcomeFile
	replay      replay
	expected    *outcome      // expectOutcome sets it, and passOutcome clears it
	last        entryID       // of the last change; takeOutcome and replace clear it
	changed     wakeup.Signal // for storeOutcomes

	version   atomic.Int64 // in force
	used      atomic.Bool  // the state has commands or comes from a snapshot
	checks    stateChecks
	snapshots snapshots
}

func newProgramApp(app App) *programApp {
	a := &programApp{app: app, newest: 1, changed: wakeup.New()}
	if v, ok := app.(versioned); ok {
		a.newest = v.Version()
	}
	a.version.Store(1)
	a.checks.forget()
	return a
}

// beside returns a state machine that consists of the program's and of inner. Without a program it
// returns inner.
func (p *Program) beside(inner lock.Inner) lock.Inner {
	if p == nil {
		return inner
	}
	return &beside{Inner: inner, program: p.app}
}

// reset returns to the first state.
func (a *programApp) reset() error {
	if err := a.replace(1, a.first, func() error { return nil }); err != nil {
		return fmt.Errorf("App.Restore refuses the first App.Snapshot: %w", err)
	}
	a.used.Store(false)
	return nil
}

// replace restores a snapshot, and then calls inner. If one of them fails, the state does not change.
// A state that cannot be stored cannot be put back either, so the device stops if inner fails then.
func (a *programApp) replace(version int, data []byte, inner func() error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	old, unstorable := a.snapshot()
	dropped, err := appstate.Restore(a.app, data, version < a.newest)
	if _, drops := errors.AsType[*appstate.DropError](err); drops {
		// The log may have a restore that succeeded before an edit. Merely to refuse it now would change the past.
		a.failed = err
		return err
	}
	if err == nil {
		if err = inner(); err != nil && unstorable != nil {
			a.failed = fmt.Errorf("the App cannot return to its state after a failed restore: %w", unstorable)
		}
	}
	if err != nil && unstorable == nil {
		return errors.Join(err, a.app.Restore(old))
	}
	if err != nil {
		return err
	}
	a.snapshots.failure.Store(nil)
	a.version.Store(int64(version))
	a.used.Store(true)
	a.last = entryID{}
	a.hasDropped = dropped
	a.checks.forget()
	a.checks.size.Store(int64(len(data)))
	return nil
}

// beside is a state machine that consists of the program's and of an inner one.
//
// Its snapshot consists of formatProgram, the length of the program's snapshot as an uvarint, that
// snapshot, and the snapshot of the inner state machine.
type beside struct {
	lock.Inner
	program *programApp
}

// Apply implements server.App.
func (b *beside) Apply(e raft.Entry) (result []byte) {
	b.program.mark(e)
	defer b.program.passOutcome(e.Index)
	if e.Kind == raft.EntryCommand && len(e.Data) > 0 && e.Data[0] == formatVersion {
		r := wire.Reader{Rest: e.Data[1:]}
		version := r.Size(maxVersion) // 0 if it is malformed, which switches nothing
		b.program.change(e, func() error { return b.program.switchTo(version) })
		e.Kind, e.Data = raft.EntryNoOp, nil
	}
	command, ok := ProgramCommand(e.Data)
	if e.Kind != raft.EntryCommand || !ok {
		return b.Inner.Apply(e)
	}
	b.program.checks.grown += len(command)
	b.program.change(e, func() error {
		own := e
		own.Data = slices.Clip(command) // the state may keep it, and the next entry may follow it in memory
		result = b.program.apply(own)
		return nil
	})
	if b.program.failed == nil {
		e.Data = kv.Command(command) // watchers get it as an event
		b.Inner.Apply(e)
	}
	return result
}

// Snapshot implements server.App. The bytes are valid unless Program.unstorable returns an error afterwards.
func (b *beside) Snapshot() []byte {
	b.program.mu.Lock()
	program, err := b.program.snapshot()
	b.program.mu.Unlock()
	if err != nil {
		return nil
	}
	inner := b.Inner.Snapshot()
	head := []byte{formatProgram}
	if version := b.program.inForce(); version > 1 {
		head = encodeVersion(version)
	}
	data := make([]byte, 0, len(head)+binary.MaxVarintLen64+len(program)+len(inner))
	data = binary.AppendUvarint(append(data, head...), uint64(len(program)))
	return append(append(data, program...), inner...)
}

var errNotOfProgram = errors.New("this snapshot has no state of this program; run the same program on all devices of a cluster")

func splitProgram(data []byte) (version int, program, inner []byte, err error) {
	r := wire.Reader{Rest: data}
	switch r.Byte() {
	case formatProgram:
		version = 1
	case formatVersion:
		version = r.Size(maxVersion)
	}
	program = r.Take(r.Size(len(data)))
	if r.Failed || version == 0 {
		return 0, nil, nil, errNotOfProgram
	}
	return version, program, r.Rest, nil
}

// Restore implements server.App.
func (b *beside) Restore(data []byte) error {
	version, program, inner, err := splitProgram(data)
	if err != nil {
		return err
	}
	if version > b.program.newest {
		b.program.mu.Lock()
		defer b.program.mu.Unlock()
		b.program.failed = b.program.errLacks(version)
		return b.program.failed
	}
	return b.program.replace(version, program, func() error { return b.Inner.Restore(inner) })
}

// Adopt implements envelope.Adopter. The version in force stays, and an older state is upgraded.
func (b *beside) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	version, program, inner, err := splitProgram(data)
	if err != nil {
		return err
	}
	inForce := b.program.inForce()
	if version > inForce {
		return fmt.Errorf("the backup has version %d of the App, and the cluster uses version %d", version, inForce)
	}
	if err := b.program.replace(version, program, func() error { return b.Inner.Adopt(inner, taken, e) }); err != nil {
		return err
	}
	b.program.change(e, func() error { return b.program.switchTo(inForce) })
	return nil
}
