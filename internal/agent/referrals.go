package agent

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// fillReferrals adds whom a device hears while it asks to join, and whom not.
func fillReferrals(f *health.Device, referrals []server.Referral) {
	listed := map[raft.NodeID]bool{"": true}
	for _, r := range referrals {
		listed[r.From.ID] = true
		f.Heard = append(f.Heard, labelOf(r.From))
	}
	for _, r := range referrals {
		if !listed[r.Leader.ID] {
			listed[r.Leader.ID] = true
			f.Unheard = append(f.Unheard, labelOf(r.Leader))
		}
	}
	f.HearsLeader = slices.ContainsFunc(referrals, func(r server.Referral) bool { return r.From.ID == r.Leader.ID })
}

// labelOf always has the ID, because a device outside the cluster cannot know whether a name is unique.
func labelOf(m raft.Member) string {
	id := format.ShortID(string(m.ID))
	if m.Name == "" {
		return id
	}
	return m.Name + " (" + id + ")"
}

// probeTargets returns the other members. For a device without a cluster, it returns the devices that have
// answered it, and the leaders that they name.
func (d *device) probeTargets(st server.Status) []raft.Member {
	if len(st.Config.Members) > 0 {
		return slices.DeleteFunc(slices.Clone(st.Config.Members), func(m raft.Member) bool { return m.ID == d.self })
	}
	names := map[raft.NodeID]string{}
	for _, r := range st.Referrals {
		names[r.From.ID] = r.From.Name
		names[r.Leader.ID] = r.Leader.Name
	}
	var targets []raft.Member
	for _, p := range d.comms.Peers() {
		if name, referred := names[p.ID]; referred || p.Addr.IsValid() {
			targets = append(targets, raft.Member{ID: p.ID, Name: labelOf(raft.Member{ID: p.ID, Name: name})})
		}
	}
	return targets[:min(len(targets), raft.MaxMembers)]
}
