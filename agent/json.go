package agent

import (
	"encoding/json"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// JSON returns an App for the state in *state, which it stores as JSON. apply is App.Apply, and changes
// *state.
//
// The package encoding/json must be able to encode every value of the state. Otherwise the program
// panics, because a snapshot without a part of the state would lose that part. Unexported fields are
// not encoded, so the state must not need them. If state is an Upgrader, it converts itself.
func JSON[State any](state *State, apply func(e raft.Entry) []byte) App {
	return &jsonApp[State]{state, apply}
}

type jsonApp[State any] struct {
	state *State
	apply func(raft.Entry) []byte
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
func (a *jsonApp[State]) Snapshot() []byte {
	data, err := json.Marshal(a.state)
	if err != nil {
		panic(fmt.Sprintf("agent: the state is no JSON: %v", err))
	}
	return data
}

// Restore implements App.
func (a *jsonApp[State]) Restore(data []byte) error {
	var restored State // Unmarshal would keep old keys of a map
	if err := json.Unmarshal(data, &restored); err != nil {
		return fmt.Errorf("restore the state: %w", err)
	}
	*a.state = restored
	return nil
}
