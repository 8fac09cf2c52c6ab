package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/compat/firstrelease"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// A database of release 0.1 is never changed, only renamed. Its name records how far the upgrade has
// come, and each step is atomic, so after a power cut the next start continues:
//
//  1. It becomes pendingName, beside a blank database.
//  2. One Save imports it, if this device was the only voter. Otherwise the device waits for
//     Migrate, or joins the device on which Migrate ran.
//  3. It gets a unique name. If the device is in an unrelated cluster by then, the old state is first
//     written as a backup.
const (
	pendingName = "log.db.623af0f"
	// chosenName is a copy of the newest log of a majority, which Migrate leaves for the agent.
	chosenName = "migrate.db"
	// oldBackupNames matches the backups of step 3.
	oldBackupNames = "623af0f-*.backup"
	// olderDamagedName is where boltlog.Replace moves an earlier damaged file.
	olderDamagedName = boltlog.DamagedName + ".older"
)

// upgrade brings the data directory of a device from release 0.1 to today's format.
type upgrade struct {
	cfg config.Config
	log *slog.Logger
}

func (u upgrade) path(name string) string { return filepath.Join(u.cfg.DataDir, name) }

func (u upgrade) has(name string) bool {
	_, err := os.Stat(u.path(name))
	return err == nil
}

func (u upgrade) rename(from, to string) error {
	if err := os.Rename(u.path(from), u.path(to)); err != nil {
		return err
	}
	return smallfile.SyncDir(u.cfg.DataDir)
}

// open calls openDatabase, and imports the data of release 0.1 if there are any.
func (u upgrade) open(openDatabase func() (*boltlog.Log, boltlog.Opened, error)) (*boltlog.Log, boltlog.Opened, error) {
	db, opened, err := openDatabase()
	if errors.Is(err, boltlog.ErrOldFormat) {
		if err = u.setAside(); err == nil {
			db, opened, err = openDatabase()
		}
	}
	if err != nil {
		return nil, opened, err
	}
	if cluster := opened.Stored.State.Cluster; !cluster.IsZero() {
		u.retireAll(cluster)
		return db, opened, nil
	}
	imported, err := u.importInto(db, opened)
	if err == nil && !imported {
		return db, opened, nil
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return nil, opened, fmt.Errorf("import the data of release 0.1: %w", err)
	}
	return u.open(openDatabase)
}

// setAside is step 1.
func (u upgrade) setAside() error {
	keepAs := pendingName
	switch old, err := firstrelease.ReadFile(u.path("log.db")); {
	case errors.Is(err, boltlog.ErrDamaged):
		u.log.Error("this device lost its storage", "error", err, "kept_as", boltlog.DamagedName)
		keepAs = boltlog.DamagedName
	case err != nil:
		return err
	default:
		if err := u.checkClusterName(old); err != nil {
			return err
		}
	}
	if err := u.adoptKey(); err != nil {
		return err
	}
	return boltlog.Replace(u.cfg.DataDir, keepAs, boltlog.Options{ClusterName: u.cfg.Cluster})
}

func (u upgrade) checkClusterName(old *firstrelease.Log) error {
	if old.ClusterName != u.cfg.Cluster && !old.Cluster().IsZero() {
		return fmt.Errorf("%w: to %q, and the setting is %q", boltlog.ErrOtherCluster, old.ClusterName, u.cfg.Cluster)
	}
	return nil
}

// adoptKey copies the cluster key from the default path of release 0.1, if this device has no other.
func (u upgrade) adoptKey() error {
	if _, err := os.Stat(u.cfg.KeyFile); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	key, err := seal.ReadKeyFile(u.cfg.Obsolete.KeyFile)
	if err == nil {
		return storeKey(u.cfg, key)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		u.log.Warn("the invitation of release 0.1 cannot be used", "error", err)
	}
	return nil
}

// importInto is step 2, for a database without a cluster.
func (u upgrade) importInto(db *boltlog.Log, opened boltlog.Opened) (imported bool, err error) {
	if err := u.reclaim(opened); err != nil {
		return false, err
	}
	// An image for bootstrap_expect has a key, but no data yet.
	if u.has(pendingName) || u.cfg.BootstrapExpect > 0 {
		if err := u.adoptKey(); err != nil {
			return false, err
		}
	}
	old, err := u.source()
	if old == nil || !boltlog.Blank(opened.Stored) {
		return false, err
	}
	if err := u.checkClusterName(old); err != nil {
		return false, err
	}
	if _, err := initialKey(u.cfg); err != nil {
		return false, err
	}
	save, err := importSave(old, raft.Member{ID: opened.Identity.ID, Name: u.cfg.Name})
	if err == nil {
		err = db.Save(save)
	}
	if err != nil {
		return false, err
	}
	u.log.Info("imported the data of release 0.1", "index", old.End().Index, "cluster_id", save.State.Cluster)
	return true, nil
}

// reclaim takes back a database that release 0.2 set aside as damaged. A device with former IDs has been in
// a newer cluster since, and returns to that one.
func (u upgrade) reclaim(opened boltlog.Opened) error {
	if u.has(pendingName) || len(opened.Identity.Replaces) > 0 {
		return nil
	}
	if _, err := firstrelease.ReadFile(u.path(boltlog.DamagedName)); err != nil {
		return nil // absent, of a later release, or really damaged
	}
	return u.rename(boltlog.DamagedName, pendingName)
}

// source returns the log to import now, or nil.
func (u upgrade) source() (*firstrelease.Log, error) {
	if u.has(chosenName) {
		return firstrelease.ReadFile(u.path(chosenName))
	}
	if !u.has(pendingName) {
		return nil, nil
	}
	old, err := firstrelease.ReadFile(u.path(pendingName))
	if err != nil {
		return nil, err
	}
	if old.End().Index == 0 {
		return nil, u.retire(pendingName, old.Cluster())
	}
	if _, err := firstrelease.Newest(old); err != nil {
		return nil, nil // the other voters may have more
	}
	return old, nil
}

// importSave returns the Save of step 2. A cluster of several devices gets a new ID, so two migrations
// of it can never mix, and it admits devices as a newly founded one does.
func importSave(old *firstrelease.Log, self raft.Member) (raft.Save, error) {
	if len(old.Config().Members) == 1 {
		return old.Import(self, old.Cluster())
	}
	open, err := kv.PutTTL(openKey, nil, kv.TTL(openAfterFounding.Milliseconds()), nil)
	if err == nil {
		open, err = envelope.Command("", 0, open)
	}
	if err != nil {
		return raft.Save{}, err
	}
	var random [16]byte
	rand.Read(random[:]) // never fails: it ends the program instead
	return old.Import(self, raft.SuccessorID(old.Cluster(), random), open)
}

// retireAll is step 3, for a device of cluster. A failure does not stop the device: the old file
// stays, and the next start tries again.
func (u upgrade) retireAll(cluster raft.ClusterID) {
	for _, name := range []string{chosenName, pendingName, boltlog.DamagedName, olderDamagedName} {
		if err := u.retire(name, cluster); err != nil {
			u.log.Error("the data of release 0.1 stay where they are", "file", u.path(name), "error", err)
		}
	}
}

// retire does nothing unless the file is an intact database of release 0.1.
func (u upgrade) retire(name string, cluster raft.ClusterID) error {
	old, err := firstrelease.ReadFile(u.path(name))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, firstrelease.ErrOtherFormat),
		errors.Is(err, boltlog.ErrDamaged), errors.Is(err, syscall.EIO):
		return nil
	case err != nil:
		return err
	}
	if old.End().Index > 0 && !continues(cluster, old) {
		if _, err := u.writeBackup(old); err != nil {
			return err
		}
	}
	return u.rename(name, fmt.Sprintf("%s-%s-%d", pendingName, old.Device, old.End().Index))
}

// continues reports whether cluster was imported from the cluster of old.
func continues(cluster raft.ClusterID, old *firstrelease.Log) bool {
	return cluster == old.Cluster() || cluster.Succeeds(old.Cluster())
}

func (u upgrade) writeBackup(old *firstrelease.Log) (path string, err error) {
	file, err := old.Backup(time.Now())
	if err != nil {
		return "", err
	}
	path = u.path(fmt.Sprintf("623af0f-%s-%d.backup", old.Device, old.End().Index))
	return path, smallfile.Replace(path, file)
}

// files returns the paths of the files whose names match pattern.
func (u upgrade) files(pattern string) []string {
	names, _ := fs.Glob(os.DirFS(u.cfg.DataDir), pattern) // fails only for a malformed pattern
	for i, name := range names {
		names[i] = u.path(name)
	}
	return names
}

func (a *agent) upgrade() upgrade { return upgrade{a.cfg, a.log} }

// awaitMigration runs while this device waits in step 2.
func (a *agent) awaitMigration(ctx context.Context) error {
	u := a.upgrade()
	if !u.has(pendingName) {
		return nil
	}
	ticker := time.NewTicker(judgeSoon)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		if d := a.current(); d != nil {
			if st, err := d.server.Status(ctx); err == nil && !st.Cluster.IsZero() && st.Stable > 0 {
				u.retireAll(st.Cluster)
				return nil
			}
		}
		if u.has(chosenName) && a.blank {
			return errReopen
		}
	}
}

// ConvertBackup lets the socket restore the backups of release 0.1.
func (a *agent) ConvertBackup(file io.Reader) (io.Reader, error) {
	return firstrelease.ConvertBackup(file)
}
