package agent

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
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

// App is the state machine of a program that contains the agent.
type App interface {
	Apply(e raft.Entry) []byte
	Snapshot() []byte
	Restore(data []byte) error
}

// programApp guards the program's state machine with a lock.
type programApp struct {
	mu    sync.RWMutex
	app   App
	first []byte // a snapshot of the first state
}

func newProgramApp(app App) *programApp { return &programApp{app: app, first: app.Snapshot()} }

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
	if err := a.replace(a.first, func() error { return nil }); err != nil {
		return fmt.Errorf("App.Restore refuses the first App.Snapshot: %w", err)
	}
	return nil
}

// replace restores a snapshot, and then calls inner. If one of them fails, the state does not change.
func (a *programApp) replace(data []byte, inner func() error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	old := a.app.Snapshot()
	err := a.app.Restore(data)
	if err == nil {
		err = inner()
	}
	if err != nil {
		return errors.Join(err, a.app.Restore(old))
	}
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
func (b *beside) Apply(e raft.Entry) []byte {
	command, ok := ProgramCommand(e.Data)
	if e.Kind != raft.EntryCommand || !ok {
		return b.Inner.Apply(e)
	}
	e.Data = kv.Command(command) // watchers get it as an event
	b.Inner.Apply(e)
	e.Data = command
	b.program.mu.Lock()
	defer b.program.mu.Unlock()
	return b.program.app.Apply(e)
}

// Snapshot implements server.App.
func (b *beside) Snapshot() []byte {
	b.program.mu.RLock()
	program := b.program.app.Snapshot()
	b.program.mu.RUnlock()
	inner := b.Inner.Snapshot()
	data := make([]byte, 0, 1+binary.MaxVarintLen64+len(program)+len(inner))
	data = binary.AppendUvarint(append(data, formatProgram), uint64(len(program)))
	return append(append(data, program...), inner...)
}

var errNotOfProgram = errors.New("this snapshot has no state of this program; run the same program on all devices of a cluster")

func splitProgram(data []byte) (program, inner []byte, err error) {
	r := wire.Reader{Rest: data}
	format := r.Byte()
	program = r.Take(r.Size(len(data)))
	if r.Failed || format != formatProgram {
		return nil, nil, errNotOfProgram
	}
	return program, r.Rest, nil
}

// Restore implements server.App.
func (b *beside) Restore(data []byte) error {
	program, inner, err := splitProgram(data)
	if err != nil {
		return err
	}
	return b.program.replace(program, func() error { return b.Inner.Restore(inner) })
}

// Adopt implements envelope.Adopter.
func (b *beside) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	program, inner, err := splitProgram(data)
	if err != nil {
		return err
	}
	return b.program.replace(program, func() error { return b.Inner.Adopt(inner, taken, e) })
}
