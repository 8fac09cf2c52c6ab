package agent

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/trust"
	"github.com/edgeraft/edgeraft/raft"
)

// healedName is the file that records that the data of a damaged database have come back. It holds the
// device's new ID, so it does not count for a later damage.
const healedName = "healed"

// noteFormerMember records whether the cluster lists an earlier ID of this device. Only that proves that
// it is the cluster whose data were lost, and not one that was founded afterwards.
func (d *device) noteFormerMember(c *raft.Configuration) {
	if slices.ContainsFunc(c.Members, func(m raft.Member) bool { return slices.Contains(d.replaces, m.ID) }) {
		d.backInCluster.Store(true)
	}
}

// recordHealing writes healedName once this device has caught up with its former cluster.
func (a *agent) recordHealing(f health.Facts) {
	d := a.current()
	healing := f.Device.Damaged != "" && !f.Device.Healed
	if d == nil || !healing || !d.backInCluster.Load() || !caughtUp(f.Status) {
		return
	}
	if err := smallfile.Replace(filepath.Join(a.cfg.DataDir, healedName), []byte(d.self)); err != nil {
		a.log.Warn("cannot record that the storage has healed", "error", err)
	}
}

// caughtUp reports whether a member has stored what its leader committed. Its own admission is later
// than every entry that it has lost.
func caughtUp(s api.Status) bool {
	return s.Node.State == "member" && s.Cluster.Leader != "" && s.Node.Stable >= s.Node.Commit
}

// fillKeptFiles adds the files with earlier data of this device.
func (a *agent) fillKeptFiles(f *health.Device) {
	u := a.upgrade()
	if u.has(pendingName) {
		f.OldLog = u.path(pendingName)
	}
	f.OldBackups = u.files(oldBackupNames)
	if u.has(trust.DamagedName) {
		f.DamagedTrust = u.path(trust.DamagedName)
	}
	if u.has(boltlog.DamagedName) {
		f.Damaged = u.path(boltlog.DamagedName)
		id, err := os.ReadFile(u.path(healedName))
		f.Healed = err == nil && raft.NodeID(id) == a.opened.Identity.ID
	}
}
