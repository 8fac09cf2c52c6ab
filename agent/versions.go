package agent

import (
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
)

// Versioned is an App whose rules change over time. The cluster switches to a version by a log entry
// when all members have it. Each command is applied by the version in force at its index.
type Versioned interface {
	App
	// Version returns the newest version that this code has. An App without it has version 1.
	Version() int
	// ApplyVersion is Apply with the rules of a version from 1 to Version.
	ApplyVersion(version int, e raft.Entry) []byte
}

// Upgrader is a Versioned App that converts its state.
type Upgrader interface {
	// Upgrade converts the state of version-1. Every device calls it once for each step of a switch,
	// also in a new cluster and for an older backup. Like Apply, it must do the same on every device.
	Upgrade(version int)
}

// Versions returns an App with the state of app. app.Apply is version 1, and later has the versions
// from 2 on. If app is an Upgrader, it converts the state.
func Versions(app App, later ...func(e raft.Entry) []byte) Versioned {
	return &versions{app, append([]func(raft.Entry) []byte{app.Apply}, later...)}
}

type versions struct {
	App
	apply []func(raft.Entry) []byte
}

// Version implements Versioned.
func (v *versions) Version() int { return len(v.apply) }

// ApplyVersion implements Versioned.
func (v *versions) ApplyVersion(version int, e raft.Entry) []byte { return v.apply[version-1](e) }

// FirstSnapshot implements appstate.Checked.
func (v *versions) FirstSnapshot() []byte { return appstate.FirstSnapshot(v.App)() }

// Grown implements appstate.Checked.
func (v *versions) Grown() bool { return appstate.Grown(v.App) }

// Sums implements appstate.Checked.
func (v *versions) Sums(byFields bool) map[string]uint64 { return appstate.Sums(v.App, byFields) }

// Scratch implements appstate.Checked.
func (v *versions) Scratch() appstate.App { return appstate.Scratch(v.App) }

// Upgrade implements Upgrader.
func (v *versions) Upgrade(version int) {
	if app, ok := v.App.(Upgrader); ok {
		app.Upgrade(version)
	}
}
