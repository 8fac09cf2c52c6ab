package replicated

import (
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
)

// App is the state machine of package agent, so one App runs inside of an agent or beside one. Of an
// entry it gets Data, Time, and the command's number as Index.
type App interface {
	Apply(e raft.Entry) []byte
	// Snapshot must return equal bytes for equal states, because devices compare them.
	// It panics with the reason if it cannot store the state; the Object then goes on without checkpoints.
	Snapshot() []byte
	Restore(data []byte) error
}

// versioned and upgrader are agent.Versioned and agent.Upgrader.
type (
	versioned interface {
		Version() int
		ApplyVersion(version int, e raft.Entry) []byte
	}
	upgrader interface{ Upgrade(version int) }
)

// ErrOutdated means that a newer version of the App is in force.
var ErrOutdated = errors.New("a newer version of this program has taken over; run that one")

// machine applies the lines of an object's stream to an App.
type machine struct {
	app      App
	first    []byte // a snapshot of the first state
	newest   int    // the version of app
	at       api.Position
	version  int    // in force at that position
	caughtUp bool   // since the last checkpoint
	readable bool   // app has had all that the device had at some time
	differs  bool   // from a seal or a checkpoint, so it is not handed over, and a new stream replaces it
	pieces   []byte // of a checkpoint that is not whole yet

	restoredAt    uint64 // the number of the last checkpoint
	restoredBytes int    // its size
}

func newMachine(app App) (machine, error) {
	first, err := appstate.First(app)
	if err != nil {
		return machine{}, err
	}
	m := machine{app: app, first: first, newest: 1}
	if v, ok := app.(versioned); ok {
		m.newest = v.Version()
	}
	return m, nil
}

// take applies one line. It returns what a command did, and nil for other lines.
func (m *machine) take(e api.ObjectEvent) (*Applied, error) {
	if e.Version > m.newest {
		return nil, fmt.Errorf("version %d is in force, and this program has %d: %w", e.Version, m.newest, ErrOutdated)
	}
	switch e.Kind {
	case api.KindCheckpoint:
		return nil, m.restore(e)
	case api.KindCommand:
		return m.apply(e)
	case api.KindVersion:
		return nil, m.upgrade(e)
	case api.KindCurrent:
		m.caughtUp = true
		m.readable = true
	case api.KindProgress:
		m.readable = true
	}
	return nil, nil
}

// catch turns a panic in a method of the App into an error.
func catch(err *error, number uint64, method string) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("command %d makes %s panic: %v; correct %[2]s, and start again", number, method, r)
	}
}

func (m *machine) upgrade(e api.ObjectEvent) (err error) {
	defer catch(&err, e.Number, "Upgrade")
	if app, ok := m.app.(upgrader); ok {
		for version := max(m.version, 1) + 1; version <= e.Version; version++ {
			app.Upgrade(version)
		}
	}
	m.version = e.Version
	m.at.Number = e.Number
	return nil
}

func (m *machine) restore(e api.ObjectEvent) (err error) {
	defer catch(&err, e.Number, "Restore")
	piece, err := e.Data()
	if err != nil {
		return fmt.Errorf("read the checkpoint at %d: %w", e.Number, err)
	}
	if m.pieces = append(m.pieces, piece...); e.More {
		return nil
	}
	state := m.pieces
	if m.pieces = nil; e.Number == 0 {
		state = m.first
	}
	if _, err := appstate.Restore(m.app, state, e.Version < m.newest); err != nil {
		return fmt.Errorf("restore the checkpoint at %d: %w; nothing is lost, so run a program of version %d that can read this state", e.Number, err, m.newest)
	}
	m.at = api.Position{Lineage: e.Lineage, Number: e.Number}
	m.version = e.Version
	m.caughtUp = false
	m.differs = false
	m.restoredAt = e.Number
	m.restoredBytes = len(state)
	return nil
}

func (m *machine) apply(e api.ObjectEvent) (applied *Applied, err error) {
	command, err := e.Data()
	if err != nil {
		return nil, fmt.Errorf("read command %d: %w", e.Number, err)
	}
	defer catch(&err, e.Number, "Apply")
	entry := raft.Entry{Index: raft.Index(e.Number), Kind: raft.EntryCommand, Time: raft.Time(e.TimeMS), Data: command}
	var result []byte
	if app, ok := m.app.(versioned); ok {
		result = app.ApplyVersion(m.version, entry)
	} else {
		result = m.app.Apply(entry)
	}
	m.at.Number = e.Number
	return &Applied{Number: e.Number, Command: command, Result: append([]byte(nil), result...), Replay: !m.caughtUp}, nil
}
