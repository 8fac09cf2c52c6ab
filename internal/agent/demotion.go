package agent

import (
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// DemotedKey exists while an operator wants a member to stay a learner. Without it, the leader would
// give the vote back at once.
func DemotedKey(id raft.NodeID) string { return "edgeraft/demoted/" + string(id) }

func (a *agent) mayPromote(id raft.NodeID) bool {
	_, demoted := a.store.Lookup(DemotedKey(id))
	return !demoted
}

// demoted returns health.Facts.Demoted.
func (a *agent) demoted(c *raft.Configuration) (ids []string) {
	for _, m := range c.Members {
		if !a.mayPromote(m.ID) {
			ids = append(ids, string(m.ID))
		}
	}
	return ids
}

func (a *agent) demote(ctx context.Context, d *device, id raft.NodeID) error {
	first := a.mayPromote(id)
	command, err := kv.Put(DemotedKey(id), nil, nil)
	if err = a.changeKey(ctx, command, err); err != nil {
		return err
	}
	err = d.server.ChangeMember(ctx, raft.Change{Kind: raft.Demote, ID: id})
	if err != nil && first && !errors.Is(err, raft.ErrOutcomeUnknown) {
		a.forgetDemotion(context.WithoutCancel(ctx), id)
	}
	return err
}

func (a *agent) forgetDemotion(ctx context.Context, id raft.NodeID) {
	if a.mayPromote(id) {
		return
	}
	command, err := kv.Delete(DemotedKey(id), nil)
	if err = a.changeKey(ctx, command, err); err != nil {
		a.log.Warn("a device is not promoted automatically until this key is deleted", "key", DemotedKey(id), "error", err)
	}
}
