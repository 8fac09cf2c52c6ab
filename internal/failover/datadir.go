package failover

import (
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/service"
)

// DataDir has the journal and the restore points of each service with replicated folders.
const DataDir = "/var/lib/edgeraft-data"

// DataStateDir returns the private directory of a service's data. It may be a symbolic link to another disk.
func DataStateDir(name string) string { return filepath.Join(DataDir, name) }

// DataLayout returns the replicated folders of a service.
func DataLayout(s service.Spec) tree.Layout {
	l := tree.Layout{Dirs: s.Data, Exclude: s.Exclude, Owners: tree.ByName}
	if s.Compose != "" {
		l.Owners = tree.ByNumber
	}
	return l
}

// SameFolder reports whether two paths lead to one folder, through symbolic links or bind mounts.
func SameFolder(one, other string) bool {
	a, err := os.Stat(one)
	if err != nil {
		return false
	}
	b, err := os.Stat(other)
	return err == nil && os.SameFile(a, b)
}
