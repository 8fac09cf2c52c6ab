// Package clustertest forms a cluster of real agents, and waits for its voters and its leader. The tests with
// processes (integration), those with containers (integration/systemd) and the measurements (bench) share it.
// Each of them configures and starts its devices in its own way.
package clustertest

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// Device is a device whose agent a test watches.
type Device interface {
	// String returns the name of the device.
	String() string
	// AskStatus asks the agent once, with a time limit.
	AskStatus() (api.Status, error)
}

// Name returns the name of device i, from 1.
func Name(i int) string { return fmt.Sprintf("device-%d", i) }

// Status asks an agent for its status. It also works in the cleanup of a test, whose context has ended.
func Status(agent *client.Client, within time.Duration) (api.Status, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	return agent.Status(ctx)
}
