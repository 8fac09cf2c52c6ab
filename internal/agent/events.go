package agent

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

// clusterEvent returns an event with the role, the leader and the cluster in a status.
func clusterEvent(kind string, s api.Status) api.ClusterEvent {
	return api.ClusterEvent{
		Kind: kind, Role: cmp.Or(s.Node.Role, raft.Follower.String()), Term: s.Node.Term,
		Leader: s.Cluster.Leader, LeaderName: s.Cluster.LeaderName, ClusterID: s.Cluster.ID,
	}
}

// stateEvent returns an event with the whole state, for callers that have just connected.
func stateEvent(s api.Status) api.ClusterEvent {
	e := clusterEvent(api.EventState, s)
	for _, m := range s.Members {
		e.Members = append(e.Members, api.EventMember{ID: m.ID, Name: m.Name, Role: m.Role})
	}
	return e
}

// eventsOf returns the events between two statuses. A candidacy is no event.
func eventsOf(before, after api.Status) (out []api.ClusterEvent) {
	add := func(kind string) *api.ClusterEvent {
		out = append(out, clusterEvent(kind, after))
		return &out[len(out)-1]
	}
	addMember := func(kind string, m api.EventMember) { add(kind).Member = &m }
	if before.Cluster.ID != after.Cluster.ID {
		add(api.EventCluster)
	}
	was, is := stateEvent(before).Members, stateEvent(after).Members
	find := func(all []api.EventMember, id string) int {
		return slices.IndexFunc(all, func(m api.EventMember) bool { return m.ID == id })
	}
	for _, m := range is {
		if i := find(was, m.ID); i < 0 {
			addMember(api.EventMemberAdded, m)
		} else if was[i] != m {
			addMember(api.EventMemberChanged, m)
		}
	}
	for _, m := range was {
		if find(is, m.ID) < 0 {
			addMember(api.EventMemberRemoved, m)
		}
	}
	leader := raft.Leader.String()
	if (before.Node.Role == leader) != (after.Node.Role == leader) {
		add(api.EventRole)
	}
	if before.Cluster.Leader != after.Cluster.Leader {
		add(api.EventLeader)
	}
	for _, s := range changedServices(before.Services, after.Services) {
		e := add(api.EventService)
		e.Service = &s
		e.Text = fmt.Sprintf("%s: %s (%s)", s.Name, service.Describe(s), service.DescribeStandbys(s))
	}
	for _, x := range newFindings(before.Findings, after.Findings) {
		add(api.EventFinding).Finding = &x
	}
	for _, x := range newFindings(after.Findings, before.Findings) {
		add(api.EventFindingOver).Finding = &x
	}
	return out
}

// newFindings returns the findings in now that are not in before.
func newFindings(before, now []api.Finding) []api.Finding {
	return slices.DeleteFunc(slices.Clone(now), func(x api.Finding) bool {
		return slices.ContainsFunc(before, x.Same)
	})
}

// changedServices returns the services with news. One that is gone has stopped.
func changedServices(before, now []api.Service) (changed []api.Service) {
	last := make(map[string]*api.Service, len(before))
	for i := range before {
		last[before[i].Name] = &before[i]
	}
	for _, s := range now {
		if was := last[s.Name]; was == nil || !service.SameState(*was, s) {
			changed = append(changed, s)
		}
		delete(last, s.Name)
	}
	for _, s := range before {
		if last[s.Name] != nil && s.State != api.ServiceStopped {
			changed = append(changed, api.Service{Name: s.Name, State: api.ServiceStopped, Standbys: []api.Standby{}})
		}
	}
	return changed
}
