// Package appstate takes the snapshots of a program's App, for the agent inside of that program and for a
// replicated object.
//
// App.Snapshot has no error, so it panics for a state that it cannot store. Unlike a further method, a panic
// also passes through the types that a program wraps around an App.
package appstate

import "fmt"

// App is the part of a program's state machine that this package needs.
type App interface{ Snapshot() []byte }

// Checked is an App that knows what its snapshots may lose.
type Checked interface {
	// FirstSnapshot is Snapshot for the state before any command.
	FirstSnapshot() []byte
	// Doubt returns a reason to fear that the snapshots so far lose a part of the state, or nil.
	Doubt() error
	// Loss returns a value of the last snapshot that comes back changed, or nil.
	Loss() error
	// Grown reports whether the last Restore has given a new field its first value.
	Grown() bool
	// UnknownField returns the name of a field in a snapshot that Restore drops, or "".
	UnknownField(snapshot []byte) string
	// Sums returns checksums of the parts of the state by their names, or nil. See jsonstate.Sums.
	Sums() map[string]uint64
}

// Take returns a snapshot. After an error only the commands can bring the state back.
func Take(app App) ([]byte, error) { return take(app.Snapshot) }

// First is Take for the state before any command.
func First(app App) ([]byte, error) { return take(FirstSnapshot(app)) }

// FirstSnapshot returns the method of an App for its first state.
func FirstSnapshot(app App) func() []byte {
	if checked, ok := app.(Checked); ok {
		return checked.FirstSnapshot
	}
	return app.Snapshot
}

// Doubt is Checked.Doubt for any App.
func Doubt(app App) error {
	if checked, ok := app.(Checked); ok {
		return checked.Doubt()
	}
	return nil
}

// Loss is Checked.Loss for any App.
func Loss(app App) error {
	if checked, ok := app.(Checked); ok {
		return checked.Loss()
	}
	return nil
}

// Grown is Checked.Grown for any App.
func Grown(app App) bool {
	checked, ok := app.(Checked)
	return ok && checked.Grown()
}

// UnknownField is Checked.UnknownField for any App.
func UnknownField(app App, snapshot []byte) string {
	if checked, ok := app.(Checked); ok {
		return checked.UnknownField(snapshot)
	}
	return ""
}

// Sums is Checked.Sums for any App.
func Sums(app App) map[string]uint64 {
	if checked, ok := app.(Checked); ok {
		return checked.Sums()
	}
	return nil
}

func take(snapshot func() []byte) (data []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the state cannot be stored: %.600s", fmt.Sprint(r))
		}
	}()
	return snapshot(), nil
}
