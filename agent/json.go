package agent

import (
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/jsonstate"
	"github.com/edgeraft/edgeraft/raft"
)

// JSON returns an App for the state in *state, which it stores as JSON. apply is App.Apply, and changes
// *state. If state is an Upgrader, it converts itself.
//
// The state comes back whole, or an error names the field and the cure:
//
//   - A type with a field that JSON leaves out, such as an unexported one, refuses the start. Locks, unexported
//     channels and functions, and fields with `json:"-"` are allowed, and are zero unless an UnmarshalJSON fills them.
//   - Each snapshot is decoded and compared with the state, so an UnmarshalJSON must change only its receiver. After a
//     difference the state gets no snapshot, as App.Snapshot describes. Within a type that has a MarshalJSON, the
//     comparison includes exported fields with `json:"-"`.
//   - A stored value that the type has no room for refuses the start, unless the App has a newer version than the snapshot.
//     So does a member that a MarshalJSON takes from the clock.
//
// A field that a snapshot lacks keeps its first value, unless it has omitempty or omitzero.
func JSON[State any](state *State, apply func(e raft.Entry) []byte) App {
	return &jsonApp[State]{state: state, apply: apply, codec: jsonstate.New(state)}
}

type jsonApp[State any] struct {
	state *State
	apply func(raft.Entry) []byte
	codec *jsonstate.Codec[State]

	mayDrop bool // appstate.DropError.Allow sets it, and the next Restore clears it
}

// Apply implements App.
func (a *jsonApp[State]) Apply(e raft.Entry) []byte { return a.apply(e) }

// Upgrade implements Upgrader.
func (a *jsonApp[State]) Upgrade(version int) {
	if state, ok := any(a.state).(Upgrader); ok {
		state.Upgrade(version)
	}
}

// Snapshot implements App.
func (a *jsonApp[State]) Snapshot() []byte { return mustEncode(a.codec.Encode(a.state)) }

// FirstSnapshot implements appstate.Checked.
func (a *jsonApp[State]) FirstSnapshot() []byte { return mustEncode(a.codec.EncodeFirst(a.state)) }

// Grown implements appstate.Checked.
func (a *jsonApp[State]) Grown() bool { return a.codec.Grown() }

// Sums implements appstate.Checked.
func (a *jsonApp[State]) Sums(byFields bool) map[string]uint64 {
	return jsonstate.Sums(a.state, byFields)
}

// Scratch implements appstate.Checked.
func (a *jsonApp[State]) Scratch() appstate.App {
	return &jsonApp[State]{state: new(State), codec: a.codec.Clone()}
}

func mustEncode(data []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return data
}

// Restore implements App.
func (a *jsonApp[State]) Restore(data []byte) error {
	err := a.codec.Decode(data, a.state, a.mayDrop)
	a.mayDrop = false
	if errors.Is(err, jsonstate.ErrDropped) {
		return &appstate.DropError{Reason: err, Allow: func() { a.mayDrop = true }}
	}
	if err != nil {
		return fmt.Errorf("restore the state: %w; give that field its earlier type again, and convert it to a new field in the Upgrade of a version", err)
	}
	return nil
}
