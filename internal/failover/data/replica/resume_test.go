package replica_test

import (
	"context"
	"strings"
	"testing"
)

// A paused program must not go on if its folders have become a copy of another device's.
func TestResumeNeedsTheLiveFolders(t *testing.T) {
	scene(t, setup{}, map[string]int{"db": 4096}, func(w *world, _, standby *device) {
		r := standby.agent.replica
		token := uint64(w.cluster.locks.Locks()[0].Token)
		w.mu.Unlock()
		err := r.Resume(context.Background(), token, true)
		w.mu.Lock()
		if err == nil || !strings.Contains(err.Error(), "no longer those of the paused program") {
			w.fail("a standby resumes the program: %v", err)
		}
	})
}
