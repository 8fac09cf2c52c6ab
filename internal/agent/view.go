package agent

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// view has the absent members. The leader decides which members are absent, and sends the list to the
// others. Without a leader, each device decides by its own contacts.
type view struct {
	mu         sync.Mutex
	absent     map[raft.NodeID]health.Absence
	leadsSince time.Time   // zero while this device does not lead
	followed   raft.NodeID // the leader before this device
}

// update sets the states of the members in f, and returns the summary of the other devices.
func (v *view) update(f *health.Facts, st server.Status, notices *longNotices, tick time.Duration) health.Summary {
	v.mu.Lock()
	defer v.mu.Unlock()
	if st.Role != raft.Leader {
		v.leadsSince = time.Time{}
		v.followed = cmp.Or(st.Leader, v.followed)
	} else if v.leadsSince.IsZero() {
		v.leadsSince = f.Now
	}
	summary, complete := notices.summaryOf(st)
	now := map[raft.NodeID]health.Absence{}
	switch {
	case complete:
		for _, a := range summary.Absent {
			now[raft.NodeID(a.ID)] = a
		}
	case st.Leader != "" && st.Role != raft.Leader:
		now = v.absent // this leader has not sent a summary yet
	default:
		for i := range f.Status.Members {
			m := &f.Status.Members[i]
			if m.Self {
				continue
			}
			if a := v.contact(f, st, m, tick).Absence(m.ID, f.Now, f.Device.DeadAfter); a.State != api.MemberAlive {
				now[raft.NodeID(m.ID)] = a
			}
		}
	}
	v.absent = now
	for i := range f.Status.Members {
		m := &f.Status.Members[i]
		m.State = api.MemberAlive
		if a, ok := now[raft.NodeID(m.ID)]; ok {
			m.State, m.Since = a.State, time.Unix(a.Since, 0).UTC().Format(time.RFC3339)
		}
	}
	return summary
}

// leadsNewly reports whether this device has become leader so recently that it cannot know yet which
// members are silent.
func (v *view) leadsNewly(now time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return !v.leadsSince.IsZero() && now.Sub(v.leadsSince) < health.SilentAfter
}

// contact returns the last contact with a member. This device needs it while it leads, and while there
// is no leader.
func (v *view) contact(f *health.Facts, st server.Status, m *api.Member, tick time.Duration) health.Contact {
	id := raft.NodeID(m.ID)
	c := health.Contact{Before: v.absent[id], Pace: health.PaceOf(f.Status)}
	if a, ok := st.Known[id]; ok {
		c.Left, c.Said = a.Left()
	}
	if st.Role == raft.Leader {
		// Silent is rounded down to whole ticks.
		c.Listening, c.Heard = f.Now.Sub(v.leadsSince), time.Duration(st.Peers[id].Silent+1)*tick
		if m.LastContactMS == nil || milliseconds(*m.LastContactMS) > c.Listening {
			c.Heard = max(c.Heard, c.Listening) // a late tick must not pass for a sign of life
		}
		if id == v.followed && m.LastContactMS != nil && milliseconds(*m.LastContactMS) > c.Listening {
			// This device also heard the former leader before it led.
			c.Heard = milliseconds(*m.LastContactMS)
			c.Listening = c.Heard + 1
		}
		return c
	}
	c.Listening = milliseconds(f.Status.UptimeMS)
	if ms := f.Status.Cluster.LeaderContactMS; ms != nil {
		c.Listening = milliseconds(*ms)
	}
	c.Heard = c.Listening
	if m.LastContactMS != nil {
		c.Heard = milliseconds(*m.LastContactMS)
	}
	return c
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// absences returns the absent members.
func (v *view) absences() []health.Absence {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.SortedFunc(maps.Values(v.absent), func(a, b health.Absence) int { return cmp.Compare(a.ID, b.ID) })
}

const (
	// foreignFor is how long the status shows another cluster after its last packet. Discovery finds
	// such a cluster again every 50 seconds.
	foreignFor = 2 * time.Minute
	// formerFor is the same for the cluster from which this one was recovered. Its devices ask for
	// their leader every few seconds, until they have joined this cluster.
	formerFor = 30 * time.Second
	// copyFor is how long the status shows a copy of a member after its last packet.
	copyFor = time.Hour
	// strangerFor is how long the status shows a sender after its last packet that could not be
	// decrypted.
	strangerFor = time.Minute
)

// foreignOf returns the other cluster with the same name and key, if this device hears one.
func foreignOf(st server.Status, beat pace.Pace) health.Foreign {
	ago, ok := st.Drops.ForeignAgo()
	other := st.Drops.LastForeign
	// A device whose cluster was recovered without it stays out until it joins the new cluster,
	// also while the devices of that cluster are off.
	if fenced := st.Fenced && other.Succeeds(st.Cluster); !ok || ago >= beat.Extend(foreignFor) && !fenced {
		return health.Foreign{}
	}
	f := health.Foreign{Relation: health.ForeignSecond, Other: other.String(), From: string(st.Drops.LastForeignFrom)}
	switch {
	case other.Succeeds(st.Cluster):
		f.Relation = health.ForeignSuccessor
	case st.Cluster.Succeeds(other) && ago >= beat.Stretch(formerFor):
		return health.Foreign{}
	case st.Cluster.Succeeds(other):
		f.Relation = health.ForeignPredecessor
	}
	return f
}

// copiesOf returns the names of members of which this device hears a copy.
func copiesOf(st server.Status) (names []string) {
	for _, m := range st.Config.Members {
		a := st.Known[m.ID]
		if ago, ok := a.CopyAgo(); ok && ago < copyFor {
			names = append(names, cmp.Or(m.Name, string(m.ID)))
		}
	}
	return names
}
