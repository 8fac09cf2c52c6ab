// Package appstate takes and restores the snapshots of a program's App, for the agent inside of that program and for a
// replicated object.
//
// App.Snapshot has no error, so it panics for a state that it cannot store. Unlike a further method, a panic
// also passes through the types that a program wraps around an App.
package appstate

import (
	"errors"
	"fmt"
)

// App is the part of a program's state machine that this package needs.
type App interface {
	Snapshot() []byte
	Restore(data []byte) error
}

// Checked is an App that knows the fields of its state.
type Checked interface {
	// FirstSnapshot is Snapshot for the state before any command.
	FirstSnapshot() []byte
	// Grown reports whether the last Restore has given a new field its first value.
	Grown() bool
	// Sums returns checksums of the parts of the state by their names, or nil. See jsonstate.Sums.
	Sums(byFields bool) map[string]uint64
	// Scratch returns an App of the same type with a state of its own, on which a Restore can be tried. It may be nil.
	Scratch() App
}

// DropError is the error of a Restore that would lose a value of the snapshot. Like a panic, it passes through the types
// that a program wraps around an App.
type DropError struct {
	Reason error
	Allow  func() // lets the next Restore drop such values
}

// Error implements error.
func (e *DropError) Error() string { return e.Reason.Error() }

// Restore replaces the state. Only a snapshot of an older version than the App's may have values that the App drops.
func Restore(app App, snapshot []byte, isOlder bool) (dropped bool, err error) {
	err = app.Restore(snapshot)
	if drop, ok := errors.AsType[*DropError](err); ok && isOlder {
		drop.Allow()
		return true, app.Restore(snapshot)
	}
	return false, err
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

// Grown is Checked.Grown for any App.
func Grown(app App) bool {
	checked, ok := app.(Checked)
	return ok && checked.Grown()
}

// Sums is Checked.Sums for any App.
func Sums(app App, byFields bool) map[string]uint64 {
	if checked, ok := app.(Checked); ok {
		return checked.Sums(byFields)
	}
	return nil
}

// Scratch is Checked.Scratch for any App.
func Scratch(app App) App {
	if checked, ok := app.(Checked); ok {
		return checked.Scratch()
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
