package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// formOf founds a cluster on the first agent, joins the others, and waits until all are voters.
func formOf(t *testing.T, agents ...*agent) (key string) {
	t.Helper()
	agents[0].start()
	setup := clustertest.Init(t, agents[0])
	for _, a := range agents[1:] {
		clustertest.Join(t, a, setup.Key)
		a.start()
	}
	awaitVoters(t, agents...)
	return setup.Key
}

// awaitVoters waits until exactly these agents are the voters of a cluster with a leader.
func awaitVoters(t *testing.T, agents ...*agent) {
	t.Helper()
	clustertest.AwaitMembers(t, 60*time.Second*slowness, agents, clustertest.Want{Voters: len(agents), Members: len(agents)})
}

func awaitNoLeader(t *testing.T, agents ...*agent) {
	t.Helper()
	for _, a := range agents {
		lab.Eventually(t, a.name()+" has no leader", 30*time.Second*slowness, func() error {
			st, err := a.status()
			if err == nil && st.Cluster.Leader != "" {
				err = fmt.Errorf("it follows %s", st.Cluster.Leader)
			}
			return err
		})
	}
}

func clusterIDOf(t *testing.T, a *agent) string {
	t.Helper()
	st, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	return st.Cluster.ID
}

// Two of three devices are lost. The third is recovered and continues. The lost devices return,
// cannot commit in the old cluster, report the reason, and join again with one command.
func TestRecoverFromALostMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	one, two, three := newAgent(t, net, 1), newAgent(t, net, 2), newAgent(t, net, 3)
	formOf(t, one, two, three)
	one.must("put", "kept", "v")
	three.must("get", "kept") // device 3 then has the key
	if _, err := one.client.AcquireLock(t.Context(), "boiler", client.AcquireOptions{TTL: 5 * time.Second}); err != nil {
		t.Fatal(err)
	}
	old := clusterIDOf(t, three)
	if _, err := three.cli("", "recover", "--yes", "--cluster-id", old); exitCodeOf(err) != 1 || !strings.Contains(err.Error(), "has a leader") {
		t.Errorf("recovered while all is well: %v", err)
	}
	one.proc.Kill()
	two.proc.Kill()
	awaitNoLeader(t, three)
	lab.Eventually(t, "the dead count as not heard", 60*time.Second*slowness, func() error {
		if _, err := three.cli("", "recover"); exitCodeOf(err) != 2 { // without a terminal for the question
			return err
		}
		return nil
	})
	lab.Eventually(t, "the recovery, once it has listened", 60*time.Second*slowness, func() error {
		_, err := three.cli("", "recover", "--yes", "--cluster-id", old)
		return err
	})
	awaitVoters(t, three)
	if got := three.must("get", "kept"); got != "v" {
		t.Errorf("kept is %q", got)
	}
	three.must("put", "after", "recovery")
	three.must("lock", "boiler", "--", "true") // the owner of the lock is lost
	fresh := clusterIDOf(t, three)
	if out, err := three.cli("", "recover", "--yes", "--cluster-id", old); fresh == old || err != nil || !strings.Contains(out, "already recovered") || clusterIDOf(t, three) != fresh {
		t.Errorf("a second time: %s, %v; the cluster is %s, was %s", out, err, fresh, old)
	}

	// A lost device returns.
	one.start()
	if w := one.awaitFinding("recovered_without"); !strings.Contains(w.Next, "join --as-new") {
		t.Errorf("%+v", w)
	}
	three.awaitFinding("former_cluster")
	whyFault{fault: "recovered without it", asked: one, code: "recovered_without", says: []string{"was recovered without device-"},
		next: "edgeraft join --as-new"}.await(t)
	one.awaitLog("recovered without device-")
	three.awaitLog("A device of the former cluster is back")
	if _, err := one.cli("", "put", "--timeout", "5s", "x", "y"); exitCodeOf(err) == 0 {
		t.Error("a lost member alone committed something")
	}
	// The old cluster cannot be recovered a second time.
	if _, err := one.cli("", "recover", "--yes", "--cluster-id", old); exitCodeOf(err) != 1 || !strings.Contains(err.Error(), "already recovered") || clusterIDOf(t, one) != old {
		t.Errorf("a second survivor was recovered: %v", err)
	}
	// The two lost devices are a majority of the old cluster. But they know that the cluster was
	// recovered without them, and commit nothing.
	two.start()
	two.awaitFinding("recovered_without")
	for _, a := range []*agent{one, two} {
		if out, err := a.cli("", "put", "--timeout", "5s", "old", "v"); exitCodeOf(err) == 0 {
			t.Errorf("the old majority works on %s: %s", a.name(), out)
		}
	}
	if s, err := two.status(); err != nil || s.Cluster.Leader != "" {
		t.Errorf("%s leads the old cluster, %v", s.Cluster.Leader, err)
	}
	one.must("join", "--as-new", "--yes")
	two.proc.Terminate(30 * time.Second * slowness)
	two.must("join", "--as-new", "--yes") // while the agent is stopped
	two.start()
	awaitVoters(t, one, two, three)
	for _, a := range []*agent{one, two} {
		if got := a.must("get", "after"); got != "recovery" || clusterIDOf(t, a) != fresh {
			t.Errorf("%s: after is %q", a.name(), got)
		}
	}
}

// Two of five devices survive. The device with the newer log is recovered, and the other one joins
// it as a new device.
func TestRecoverTheMostAdvanced(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 6)
	var agents []*agent
	for i := range 6 {
		agents = append(agents, newAgent(t, net, i+1))
	}
	key := formOf(t, agents[:5]...)
	behind, ahead := agents[3], agents[4]
	behind.proc.Kill()
	agents[0].must("put", "late", "v")
	ahead.must("get", "late")
	for _, a := range agents[:3] {
		a.proc.Kill()
	}
	behind.start()
	awaitNoLeader(t, behind, ahead)
	old := clusterIDOf(t, ahead)
	lab.Eventually(t, "the one behind is refused", 60*time.Second*slowness, func() error {
		_, err := behind.cli("", "recover", "--yes", "--cluster-id", old)
		if exitCodeOf(err) != 1 {
			t.Fatalf("the one behind was recovered: %v", err)
		}
		if !strings.Contains(err.Error(), "device-5") {
			return err
		}
		return nil
	})
	var shown api.Status
	if err := json.Unmarshal([]byte(ahead.must("recover", "--show", "--json")), &shown); err != nil || len(shown.Members) != 5 {
		t.Errorf("%+v, %v", shown, err)
	}
	lab.Eventually(t, "the recovery, once the dead count as not heard", 60*time.Second*slowness, func() error {
		_, err := ahead.cli("", "recover", "--yes", "--cluster-id", old)
		return err
	})
	awaitVoters(t, ahead)
	if got := ahead.must("get", "late"); got != "v" {
		t.Errorf("late is %q", got)
	}
	behind.awaitFinding("recovered_without")
	behind.must("join", "--as-new", "--yes")
	if _, err := agents[5].cli(key+"\n", "join"); err != nil { // a new device
		t.Fatal(err)
	}
	agents[5].start()
	awaitVoters(t, ahead, behind, agents[5])
	if got := behind.must("get", "late"); got != "v" {
		t.Errorf("late is %q", got)
	}
}
