package agent

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// formatVersion, followed by a version as an uvarint, is the command that switches to that version.
// The same bytes replace formatProgram in the snapshots of versions above 1.
const formatVersion = 18

const maxVersion = 1 << 20

var errLacksVersion = errors.New("a newer program is needed")

func encodeVersion(version int) []byte {
	return binary.AppendUvarint([]byte{formatVersion}, uint64(version))
}

// VersionSwitch returns the version in data, if it is the command that switches a program's version.
func VersionSwitch(data []byte) (version int, ok bool) {
	r := wire.Reader{Rest: data}
	if r.Byte() != formatVersion {
		return 0, false
	}
	version = r.Size(maxVersion)
	return version, !r.Failed && version > 0
}

type versioned interface {
	Version() int
	ApplyVersion(version int, e raft.Entry) []byte
}

func (a *programApp) inForce() int { return int(a.version.Load()) }

func (a *programApp) errLacks(version int) error {
	return fmt.Errorf("%w: the cluster uses version %d of the App, and this program has only version %d", errLacksVersion, version, a.newest)
}

// apply applies a command by the version in force. The caller holds mu.
func (a *programApp) apply(e raft.Entry) []byte {
	a.used.Store(true)
	if v, ok := a.app.(versioned); ok {
		return v.ApplyVersion(a.inForce(), e)
	}
	return a.app.Apply(e)
}

// switchTo puts a version in force, unless a later one is. The caller holds mu.
func (a *programApp) switchTo(version int) error {
	if version > a.newest {
		return a.errLacks(version)
	}
	for next := a.inForce() + 1; next <= version; next++ {
		if u, ok := a.app.(interface{ Upgrade(version int) }); ok {
			u.Upgrade(next)
		}
		a.version.Store(int64(next))
		a.snapshots.owed.Store(true) // a snapshot of an older version would let each later edit drop a field
	}
	return nil
}

// switchVersion switches to the newest version that all members have. silent names the members whose
// version is unknown; with them nothing is switched.
func (a *agent) switchVersion(ctx context.Context) (silent []string, err error) {
	f, err := a.facts(ctx)
	if err != nil {
		return nil, err
	}
	version, silent := f.CommonVersion()
	if len(silent) > 0 || version <= a.program.app.inForce() {
		return silent, nil
	}
	command, err := envelope.Command("", 0, encodeVersion(version))
	if err == nil {
		_, err = a.commit(ctx, command)
	}
	return nil, err
}

// PrepareProgram switches a new cluster to its version before the first command, so that it never
// needs the code of older versions. Its errors mean that the caller has proposed nothing.
func (a *agent) PrepareProgram(ctx context.Context) error {
	if a.program == nil {
		return nil
	}
	p := a.program.app
	due := func() bool { return !p.used.Load() && p.inForce() < p.newest }
	for due() {
		if err := a.Barrier(ctx); err != nil {
			return err
		}
		if !due() {
			return nil // this device was only behind
		}
		silent, err := a.switchVersion(ctx)
		if err == nil && len(silent) == 0 {
			return nil
		}
		if !clock.Sleep(ctx, judgeOften) {
			if err != nil {
				return fmt.Errorf("switch the version of the App (%v): %w", err, raft.ErrNoLeader)
			}
			return fmt.Errorf("%w: the first command waits for the version of the App on %v; start or remove these devices", app.ErrUpgradeNeeded, silent)
		}
	}
	return nil
}
