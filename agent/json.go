package agent

import (
	"fmt"

	"github.com/edgeraft/edgeraft/internal/sys/jsonstate"
	"github.com/edgeraft/edgeraft/raft"
)

// JSON returns an App for the state in *state, which it stores as JSON. apply is App.Apply, and changes
// *state. If state is an Upgrader, it converts itself.
//
// Each snapshot is checked. NaN, infinities, strings that are no UTF-8, and basic types in an interface come
// back as they were. A value that would come back changed is a finding, and is stored when the commands need the
// room. A state that cannot be encoded, such as a cycle, gets no snapshot, as App.Snapshot describes. A field that
// a snapshot lacks keeps its first value, unless it has omitempty or omitzero.
//
// Unexported fields and those with `json:"-"` are zero after a restart, so the state must not need them. An
// unexported field without that tag causes a warning, unless it is a lock, a channel or a function.
func JSON[State any](state *State, apply func(e raft.Entry) []byte) App {
	return &jsonApp[State]{state, apply, jsonstate.New(state)}
}

type jsonApp[State any] struct {
	state *State
	apply func(raft.Entry) []byte
	codec *jsonstate.Codec[State]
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

// Doubt implements appstate.Checked.
func (a *jsonApp[State]) Doubt() error { return a.codec.Doubt() }

// Loss implements appstate.Checked.
func (a *jsonApp[State]) Loss() error { return a.codec.Loss() }

// Grown implements appstate.Checked.
func (a *jsonApp[State]) Grown() bool { return a.codec.Grown() }

// UnknownField implements appstate.Checked.
func (a *jsonApp[State]) UnknownField(snapshot []byte) string {
	return jsonstate.UnknownField[State](snapshot)
}

// Sums implements appstate.Checked.
func (a *jsonApp[State]) Sums() map[string]uint64 { return jsonstate.Sums(a.state) }

func mustEncode(data []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return data
}

// Restore implements App.
func (a *jsonApp[State]) Restore(data []byte) error {
	if err := a.codec.Decode(data, a.state); err != nil {
		return fmt.Errorf("restore the state: %w", err)
	}
	return nil
}
