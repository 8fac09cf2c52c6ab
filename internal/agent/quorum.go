package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// checkQuorumWithout returns an error if a working cluster would lose its quorum without this device.
// A device that puts its data aside remains a voter until the others have replaced it, so they need a
// quorum of the present configuration.
func (a *agent) checkQuorumWithout(ctx context.Context, st server.Status) error {
	if st.Leader == "" || !st.Config.IsVoter(st.ID) || len(st.Config.Members) == 1 {
		return nil
	}
	if twin := foreignOf(st, a.cfg.Pace()).Relation; twin == health.ForeignSecond || twin == health.ForeignSuccessor {
		return nil // a split brain ends by dissolving one of the clusters
	}
	// The status shows a death only after some seconds.
	probes, err := a.Probe(ctx)
	if err != nil {
		return err
	}
	status, err := a.Status(ctx)
	if err != nil {
		return err
	}
	var silent []string
	for _, m := range status.Members {
		answered := slices.ContainsFunc(probes, func(p api.Probe) bool { return p.ID == m.ID && p.RoundTripUS > 0 })
		behindBroker := status.MQTT != nil && m.State == api.MemberAlive
		if !m.Self && st.Config.IsVoter(raft.NodeID(m.ID)) && !answered && !behindBroker {
			silent = append(silent, m.Name)
		}
	}
	left := st.Config.Voters() - 1 - len(silent)
	if left >= st.Config.Quorum() {
		return nil
	}
	next := format.Command("first type `sudo edgeraft members remove %s`", string(st.ID))
	if len(silent) > 0 {
		next = "first start or remove " + strings.Join(silent, ", ")
	}
	return fmt.Errorf("the cluster would stop, because only %d of %d voters would be left; %s: %w", left, st.Config.Voters(), next, app.ErrRefused)
}
