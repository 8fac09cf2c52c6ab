package agent

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/trust"
	"github.com/edgeraft/edgeraft/raft"
)

func (d *device) newTrust(invitation seal.Key) *trust.Keeper {
	return trust.New(trust.Config{Self: d.self, DataDir: d.cfg.DataDir, KeyFile: d.cfg.KeyFile, Cluster: trustCluster{d}, Log: d.log}, invitation)
}

// trustCluster implements trust.Cluster with the server of a device, which is created after the Keeper.
type trustCluster struct{ device *device }

func (c trustCluster) ClusterTime() raft.Time { return c.device.server.ClusterTime() }

func (c trustCluster) DoubtRemoval(ctx context.Context) error {
	return c.device.server.DoubtRemoval(ctx)
}

func (c trustCluster) RemoveMember(ctx context.Context, id raft.NodeID) error {
	st, err := c.device.server.Status(ctx)
	if err != nil || st.Role != raft.Leader {
		return err
	}
	return c.device.server.ChangeMember(ctx, raft.Change{Kind: raft.Remove, ID: id})
}
