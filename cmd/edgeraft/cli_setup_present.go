package main

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// unchangedSetup is the JSON of init and join if --if-needed left them nothing to do.
type unchangedSetup struct {
	api.Setup
	Unchanged bool `json:"unchanged"`
}

// presentSetup returns the cluster and the invitation of this device. A removed device has neither.
func (inv *invocation) presentSetup(ctx context.Context) (api.Setup, error) {
	present, err := call(ctx, inv, askSetup)
	if !isAbsent(err) {
		return present, err
	}
	c, err := inv.localConfig()
	if err != nil {
		return api.Setup{}, err
	}
	return agent.PresentOffline(ctx, c), nil
}

func askSetup(socket *client.Client, ctx context.Context) (api.Setup, error) {
	// This call comes first, because it waits for an agent that is starting.
	invitation, err := socket.Invite(ctx, 0)
	if err != nil && client.Code(err) == "" { // a device without an invitation answers with a code
		return api.Setup{}, err
	}
	status, err := socket.Status(ctx)
	if err != nil || status.Node.State == "removed" {
		return api.Setup{}, err
	}
	return api.Setup{ClusterID: status.Cluster.ID, Key: invitation.Key}, nil
}

// showIfFounded prints the cluster of this device, and reports whether it has one.
func (inv *invocation) showIfFounded(ctx context.Context) (bool, error) {
	present, err := inv.presentSetup(ctx)
	if err != nil || present.ClusterID == "" {
		return false, err
	}
	return true, inv.show(unchangedSetup{present, true}, func() {
		inv.say("This device belongs to the cluster %s already.", format.Printable(present.ClusterID))
		if present.Key != "" {
			inv.say("\nInvitation: %s", format.Printable(present.Key))
		}
	})
}
