package agent

import (
	"context"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// settingsPatience limits the wait of a status for the configuration file, whose disk may be stuck.
const settingsPatience = 250 * time.Millisecond

// settingsCheck compares the configuration file with the agent's settings at each status. It is nil for an agent
// without such a file.
type settingsCheck struct {
	compare func() config.Drift

	mu    sync.Mutex
	drift config.Drift // of the last comparison that has ended
	// ready is closed when callers need not wait for the running comparison. It is nil while none runs.
	ready <-chan struct{}
}

func (c *settingsCheck) fill(d *health.Device) {
	if c == nil {
		return
	}
	<-c.begin()
	c.mu.Lock()
	defer c.mu.Unlock()
	d.SettingsChanged = c.drift.Changed
	d.SettingsProblem = c.drift.Problem
}

// begin starts a comparison unless one runs, so a stuck disk holds one goroutine at most.
func (c *settingsCheck) begin() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ready != nil {
		return c.ready
	}
	wait, release := context.WithTimeout(context.Background(), settingsPatience)
	c.ready = wait.Done()
	go func() {
		defer release()
		drift := c.compare()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drift = drift
		c.ready = nil
	}()
	return c.ready
}
