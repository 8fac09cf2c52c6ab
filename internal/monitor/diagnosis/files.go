package diagnosis

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/card"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxStoppedBytes limits what is read of the file config.StoppedName.
const maxStoppedBytes = 4 << 10

// checkFiles adds the state of the files and of the service.
func (d Device) checkFiles(ctx context.Context, l *health.Offline) {
	c := d.Config
	l.DataDir = c.DataDir
	l.KeyFile = c.KeyFile
	checkService(ctx, l) // before ActAsOwner, because only root may read the journal
	if err := d.ActAsOwner(); err != nil {
		l.StorageText = err.Error()
		return
	}
	if info, err := card.Read(card.Sys, c.DataDir); err == nil {
		l.FreeBytes = &info.FreeBytes
	}
	// A program has its socket in its data directory.
	if text, err := smallfile.Read(filepath.Join(filepath.Dir(c.Socket), config.StoppedName), maxStoppedBytes); err == nil {
		l.Stopped = string(text)
	}
	l.Storage, l.StorageText = checkStorage(ctx, c)
	if f, err := os.OpenFile(c.KeyFile, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil { // otherwise the file is absent, or this user may not read it
		f.Close()
		if _, err := seal.ReadKeyFile(c.KeyFile); err != nil {
			l.Key = err.Error()
			l.KeyOpen = errors.Is(err, fs.ErrPermission)
		}
	}
}

func checkStorage(ctx context.Context, c config.Config) (health.Storage, string) {
	if _, err := os.Stat(filepath.Join(c.DataDir, config.CopiedName)); err == nil {
		return health.StorageCopied, ""
	}
	in, err := boltlog.Inspect(ctx, c.DataDir)
	switch {
	case err == nil && in.Identity.Cluster != c.Cluster && !boltlog.Blank(in.Stored):
		return health.StorageOther, "it belongs to the cluster " + in.Identity.Cluster
	case err == nil:
		return health.StorageSound, ""
	case errors.Is(err, boltlog.ErrLostDatabase):
		return health.StorageLost, err.Error()
	case errors.Is(err, boltlog.ErrDamaged):
		return health.StorageDamaged, err.Error()
	case errors.Is(err, boltlog.ErrVersion):
		return health.StorageNewer, err.Error()
	case errors.Is(err, boltlog.ErrOtherDevice), errors.Is(err, boltlog.ErrOtherCluster):
		return health.StorageOther, err.Error()
	case errors.Is(err, fs.ErrNotExist):
		return health.StorageFresh, ""
	}
	return health.StorageUnknown, err.Error()
}
