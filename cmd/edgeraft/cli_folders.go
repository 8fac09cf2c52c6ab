package main

import (
	"context"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/failover/replication"
)

// agentFolders returns the agent's data_dir and its key, which no folder option may include.
func (inv *invocation) agentFolders() (paths []string, err error) {
	c, err := inv.config()
	if err != nil {
		return nil, err
	}
	for _, path := range []string{c.DataDir, c.KeyFile} {
		path, _ = filepath.Abs(path)
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			paths = append(paths, resolved)
		}
	}
	return paths, nil
}

// agree asks a question on a terminal.
func (inv *invocation) agree(ctx context.Context, question string) (bool, error) {
	answer, err := inv.prompt(ctx, question+` Type "yes" to copy it, anything else to leave it out: `)
	return answer == "yes", err
}

// checkFolders refuses the folders of `lock` and `sync` that belong to the device.
func (inv *invocation) checkFolders(folders []string) error {
	for _, name := range folders {
		if name == "" {
			continue // the flag has its own message for that
		}
		own, err := inv.agentFolders()
		if err != nil {
			return err
		}
		if err := replication.CheckFolder(name, own); err != nil {
			return usageError{err.Error()}
		}
	}
	return nil
}
