package fence

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/raft"
)

// sparedFile has the end of the exception, in the form of leaseFile, and the name of its unit.
func (g Gate) sparedFile() string { return filepath.Join(string(g), "spared") }

// Spare lets the processes of one unit live without a lease until a time, in place of any other unit. The
// caller has closed the gate and found the unit without a process, so these can only be its stop commands.
func (g Gate) Spare(unit string, until raft.Time) error {
	return replace(g.sparedFile(), fmt.Sprintln(uint64(until), unit))
}

// SpareNone ends the exception of Spare.
func (g Gate) SpareNone() error { return remove(g.sparedFile()) }

// spared returns the unit of Spare while its time lasts and no unit can start, and otherwise "".
func (g Gate) spared() (unit string) {
	text, err := os.ReadFile(g.sparedFile())
	if err != nil || g.Passable() {
		return ""
	}
	var until uint64
	if _, err := fmt.Sscan(string(text), &until, &unit); err != nil || raft.Time(until) <= held.Now() {
		return ""
	}
	return unit
}

// KillUnspared kills the processes of a slice, except those that its gate spares.
func KillUnspared(gate Gate, slice Slice) {
	unit := gate.spared()
	if unit == "" {
		slice.Kill()
		return
	}
	groups, err := os.ReadDir(string(slice))
	if err != nil {
		slice.Kill()
		return
	}
	for _, group := range slice.Annexed() {
		group.Kill()
	}
	// systemd and Docker put each process into a group below the slice. systemd puts "_" before a name that
	// could be a file of the kernel.
	for _, group := range groups {
		if name := group.Name(); group.IsDir() && strings.TrimPrefix(name, "_") != unit {
			Slice(slice.file(name)).Kill()
		}
	}
}
