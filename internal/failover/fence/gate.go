// Package fence keeps a service from running on a device without its lease.
//
// The Gate decides whether a unit may start. The Slice holds every process of the service. Three parties
// kill the slice, each in case the one before it hangs or is dead. Counted from the last renewal:
//
//	0.70 TTL  the supervisor
//	0.75 TTL  the guard, a process that needs no exec, disk, D-Bus or dockerd for it
//	0.75 TTL  systemd's watchdog kills both, and runs the supervisor's ExecStopPost=, which needs an exec
//
// At 0.75 TTL the kernel also begins to drop the packets of the slice (package silence).
//
// With --freeze, supervisor and guard freeze the slice in place of the kill. Only the supervisor thaws it.
//
// The guard also kills every process that appears in the slice while there is no lease, such as a
// container whose start dockerd finishes late. The one exception is for the stop commands of a unit that has
// no process (Gate.Spare).
package fence

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/raft"
)

// Gate is a folder in memory, so it is closed after a boot, and costs the card nothing. A supervisor may
// be of an earlier release than the program that checks its gate, so the files keep their format.
type Gate string

// GateOf returns the gate of a service.
func GateOf(name string) Gate { return Gate(filepath.Join(failover.RuntimeDir, name)) }

// OpenFile exists while units may start.
func (g Gate) OpenFile() string { return filepath.Join(string(g), "open") }

// EnvironmentFile has the fencing token for the units.
func (g Gate) EnvironmentFile() string { return filepath.Join(string(g), "environment") }

// leaseFile has the time at which the slice is killed, in decimal milliseconds of CLOCK_BOOTTIME.
func (g Gate) leaseFile() string { return filepath.Join(string(g), "lease") }

// Open lets the units start and run until a time.
func (g Gate) Open(token uint64, until raft.Time) error {
	if err := g.Lease(until); err != nil {
		return err
	}
	if err := replace(g.EnvironmentFile(), fmt.Sprintf("EDGERAFT_TOKEN=%d\n", token)); err != nil {
		return err
	}
	if err := g.SpareNone(); err != nil {
		return err
	}
	return replace(g.OpenFile(), "")
}

// Lease lets processes run until a time, and lets no unit start yet.
func (g Gate) Lease(until raft.Time) error {
	if err := os.MkdirAll(string(g), 0o755); err != nil {
		return err
	}
	return g.Extend(until)
}

// Extend sets the end of the lease.
func (g Gate) Extend(until raft.Time) error {
	return replace(g.leaseFile(), strconv.FormatUint(uint64(until), 10))
}

// Close prevents further starts. The units that run keep their lease, but end with their supervisor.
func (g Gate) Close() error { return errors.Join(remove(g.OpenFile()), g.DropSurvivor()) }

// Revoke closes the gate and ends the lease.
func (g Gate) Revoke() error {
	return errors.Join(g.Close(), remove(g.leaseFile()), remove(g.freezesFile()))
}

// Deadline returns the end of the lease, or 0.
func (g Gate) Deadline() raft.Time { return raft.Time(readNumber(g.leaseFile())) }

// readNumber returns 0 after any error.
func readNumber(path string) uint64 {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	number, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return 0
	}
	return number
}

// Passable reports whether a unit may start now.
func (g Gate) Passable() bool {
	_, err := os.Stat(g.OpenFile())
	return err == nil && g.Deadline() > held.Now()
}

// replace changes a file so that readers see the old or the new text.
func replace(path, text string) error {
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
