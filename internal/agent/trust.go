package agent

import (
	"context"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/trust"
	"github.com/edgeraft/edgeraft/raft"
)

func trustConfig(cfg config.Config, id boltlog.Identity) trust.Config {
	return trust.Config{Self: id.ID, HadOtherID: len(id.Replaces) > 0, DataDir: cfg.DataDir, KeyFile: cfg.KeyFile}
}

func (d *device) newTrust(id boltlog.Identity, inFile seal.Key) *trust.Keeper {
	c := trustConfig(d.cfg, id)
	c.Cluster = trustCluster{d}
	c.Log = d.log
	if _, err := readKeyCopy(c.KeyFile); err != nil {
		d.badKeyFile = true
		c.KeyFile = "" // the setting may name a file that must not be overwritten
	}
	return trust.New(c, inFile)
}

// keyFileProblem returns what is still wrong with a key file that was unusable at the start, or "".
func (d *device) keyFileProblem() string {
	if !d.badKeyFile {
		return ""
	}
	if _, err := readKeyCopy(d.cfg.KeyFile); err != nil {
		return err.Error()
	}
	return ""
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
