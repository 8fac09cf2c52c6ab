package main

import (
	"context"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/service/replication"
)

// agentFolders returns the agent's data_dir and its key, which no folder option may include.
func (inv *invocation) agentFolders() (paths []string) {
	c, err := inv.config()
	if err != nil {
		return nil // the command reports that when it looks for the agent
	}
	for _, path := range []string{c.DataDir, c.KeyFile} {
		path, _ = filepath.Abs(path)
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			paths = append(paths, resolved)
		}
	}
	return paths
}

// agree asks a question on a terminal. Without one, the answer is no.
func (inv *invocation) agree(ctx context.Context, question string) (bool, error) {
	if !isTerminal(inv.stdin) {
		return false, nil
	}
	answer, err := inv.prompt(ctx, question+` Type "yes" to copy it, anything else to leave it out: `)
	return answer == "yes", err
}

// checkFolders refuses the folders of `lock` and `sync` that belong to the device.
func (inv *invocation) checkFolders(folders []string) error {
	for _, name := range folders {
		if name == "" {
			continue // the flag has its own message for that
		}
		if err := replication.CheckFolder(name, inv.agentFolders()); err != nil {
			return usageError{err.Error()}
		}
	}
	return nil
}
