package replication

import (
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// CheckFolder refuses a folder of `lock` or `sync` that belongs to the device. agentFolders has the paths that
// the agent's settings name. A folder of the system that has been copied before goes on, so that an upgrade
// stops no program.
func CheckFolder(name string, agentFolders []string) error {
	folder, _ := filepath.Abs(name)
	switch resolved, err := safepath.Resolve(folder); {
	case safepath.IsRefused(err):
		return err
	case err == nil:
		folder = resolved
	}
	if err := failover.CheckOwnFolders(folder, agentFolders...); err != nil {
		return err
	}
	// A reboot wipes the signs of a copy in /run.
	if copiedBefore(folder) || fspath.Within(filepath.Dir(folder), "/run") {
		return nil
	}
	return failover.CheckSystemFolders(folder)
}

// copiedBefore reports whether the state of a copy lies in a folder, as `sync` keeps it, or beside it.
func copiedBefore(folder string) bool {
	return failover.Missing([]string{folder + "/.edgeraft"}) == nil || failover.Missing([]string{defaultStateDir(folder)}) == nil
}
