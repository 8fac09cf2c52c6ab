package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
	"github.com/edgeraft/edgeraft/raft"
)

// A device that has never voted or stored an entry (boltlog.Unused) loses nothing by a new identity. It cannot
// tell a restart from the first start of a copy, so it takes a new one at each start. That ends with its first
// session: a leader may admit the ID at once, and would be left with a member that never answers.

// introducedName is the file with the ID under which an unused device has had a session.
const introducedName = "introduced"

// errRenew is errReopen for a device that shares its identity. If it is unused, it gets a new one.
var errRenew = fmt.Errorf("%w with a new identity", errReopen)

// identityFacts decide whether an unused device keeps its identity.
type identityFacts struct {
	shared     bool // another device is known to have it
	introduced bool
	volatile   bool // a new identity would be lost at each boot, and leave one more silent member
}

func (f identityFacts) renew() bool {
	if f.shared {
		return true
	}
	return !f.introduced && !f.volatile
}

// storageOptions returns how a device that starts opens its database.
func storageOptions(cfg config.Config, shared bool) boltlog.Options {
	return boltlog.Options{ClusterName: cfg.Cluster, Renew: func(id raft.NodeID) bool {
		inMemory := storage.Judge(cfg.DataDir).Lifetime == storage.InMemory
		return identityFacts{
			shared:     shared,
			introduced: isIntroduced(cfg.DataDir, id),
			volatile:   inMemory && cfg.VolatileStorage != config.VolatileAllow,
		}.renew()
	}}
}

func isIntroduced(dir string, id raft.NodeID) bool {
	stored, err := smallfile.Read(filepath.Join(dir, introducedName), 64)
	return err == nil && raft.NodeID(stored) == id
}

// keepIdentity makes the identity last. It runs before the first message to another device.
func (d *device) keepIdentity() {
	if !d.startedUnused || d.hasLed.Load() {
		return
	}
	if err := smallfile.Replace(filepath.Join(d.cfg.DataDir, introducedName), []byte(d.self)); err != nil {
		d.log.Warn("cannot record this device's ID; a restart before it has joined gives it another one", "error", err)
	}
}

// mayBeUnused reports whether a restart may give this device a new identity. Only the database knows for sure.
func (d *device) mayBeUnused(ctx context.Context) bool {
	st, err := d.server.Status(ctx)
	if err != nil {
		return false
	}
	return d.startedUnused && st.Cluster.IsZero()
}

// releaseIdentity lets an unused device take a new identity at its next start, also if it was refused as a copy.
func releaseIdentity(dir string) error {
	for _, name := range []string{introducedName, config.CopiedName} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("give up the identity: %w", err)
		}
	}
	return nil
}
