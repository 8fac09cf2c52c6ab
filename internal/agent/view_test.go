package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// The devices of a recovered cluster may be off. A device that was left behind must not recover the
// old cluster meanwhile, because each cluster would then run the same services.
func TestNoSecondRecovery(t *testing.T) {
	old := raft.ClusterIDFrom([16]byte{1})
	st := server.Status{Status: raft.Status{Cluster: old, Fenced: true}}
	st.Config = &raft.Configuration{Members: []raft.Member{{ID: "aaaaaaaaaaaaaaaa", Role: raft.Voter}, {ID: "bbbbbbbbbbbbbbbb", Role: raft.Voter}}}
	st.Drops = server.Drops{Foreign: 1, LastForeign: raft.SuccessorID(old, [16]byte{2})} // heard long ago
	if f := foreignOf(st, 0); f.Relation != health.ForeignSuccessor {
		t.Errorf("the other cluster is %+v", f)
	}
	if why := reasonNotToRecover(st, 1, true, 0); !strings.Contains(why, "already recovered") {
		t.Errorf("a second recovery is refused because of %q", why)
	}
	st.Fenced = false // after a restart of the agent
	if f, why := foreignOf(st, 0), reasonNotToRecover(st, 1, true, 0); f.Relation != "" || why != "" {
		t.Errorf("after a restart the other cluster is %+v, and a recovery is refused because of %q", f, why)
	}
}

// The core may count a tick late. That does not bring a missing member back under a new leader.
func TestAbsenceOutlastsALateTick(t *testing.T) {
	f := &health.Facts{Now: time.Now()}
	v := view{leadsSince: f.Now.Add(-time.Second), absent: map[raft.NodeID]health.Absence{"c": {State: api.MemberMissing}}}
	st := server.Status{Status: raft.Status{Role: raft.Leader, Peers: map[raft.NodeID]raft.PeerStatus{"c": {Silent: 8}}}}
	if got := v.contact(f, st, &api.Member{ID: "c"}, 100*time.Millisecond).Absence("c", f.Now, 0); got.State != api.MemberMissing {
		t.Errorf("it is %s", got.State)
	}
}
