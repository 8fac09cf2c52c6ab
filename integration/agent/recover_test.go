package agent

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Two of three devices are lost. The third is recovered and continues. The lost devices return,
// cannot commit in the old cluster, report the reason, and join again with one command.
func TestRecoverFromALostMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	one, two, three := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)
	harness.FormOf(t, one, two, three)
	one.Must("put", "kept", "v")
	three.Must("get", "kept") // device 3 then has the key
	if _, err := one.Client.AcquireLock(t.Context(), "boiler", client.AcquireOptions{TTL: 5 * time.Second}); err != nil {
		t.Fatal(err)
	}
	old := harness.ClusterIDOf(t, three)
	if _, err := three.CLI("", "recover", "--yes", "--cluster-id", old); harness.ExitCodeOf(err) != 1 || !strings.Contains(err.Error(), "has a leader") {
		t.Errorf("recovered while all is well: %v", err)
	}
	one.Proc.Kill()
	two.Proc.Kill()
	harness.AwaitNoLeader(t, three)
	lab.Eventually(t, "the dead count as not heard", 60*time.Second*harness.Slowness, func() error {
		if _, err := three.CLI("", "recover"); harness.ExitCodeOf(err) != 2 { // without a terminal for the question
			return err
		}
		return nil
	})
	lab.Eventually(t, "the recovery, once it has listened", 60*time.Second*harness.Slowness, func() error {
		_, err := three.CLI("", "recover", "--yes", "--cluster-id", old)
		return err
	})
	harness.AwaitVoters(t, three)
	if got := three.Must("get", "kept"); got != "v" {
		t.Errorf("kept is %q", got)
	}
	three.Must("put", "after", "recovery")
	three.Must("lock", "boiler", "--", "true") // the owner of the lock is lost
	fresh := harness.ClusterIDOf(t, three)
	if out, err := three.CLI("", "recover", "--yes", "--cluster-id", old); fresh == old || err != nil || !strings.Contains(out, "already recovered") || harness.ClusterIDOf(t, three) != fresh {
		t.Errorf("a second time: %s, %v; the cluster is %s, was %s", out, err, fresh, old)
	}

	// A lost device returns.
	one.Start()
	if w := one.AwaitFinding("recovered_without"); !strings.Contains(w.Next, "join --as-new") {
		t.Errorf("%+v", w)
	}
	three.AwaitFinding("former_cluster")
	whyFault{fault: "recovered without it", asked: one, code: "recovered_without", says: []string{"was recovered without device-"},
		next: "edgeraft join --as-new"}.await(t)
	one.AwaitLog("recovered without device-")
	three.AwaitLog("A device of the former cluster is back")
	if _, err := one.CLI("", "put", "--timeout", "5s", "x", "y"); harness.ExitCodeOf(err) == 0 {
		t.Error("a lost member alone committed something")
	}
	// The old cluster cannot be recovered a second time.
	if _, err := one.CLI("", "recover", "--yes", "--cluster-id", old); harness.ExitCodeOf(err) != 1 || !strings.Contains(err.Error(), "already recovered") || harness.ClusterIDOf(t, one) != old {
		t.Errorf("a second survivor was recovered: %v", err)
	}
	// The two lost devices are a majority of the old cluster. But they know that the cluster was
	// recovered without them, and commit nothing.
	two.Start()
	two.AwaitFinding("recovered_without")
	for _, a := range []*harness.Agent{one, two} {
		if out, err := a.CLI("", "put", "--timeout", "5s", "old", "v"); harness.ExitCodeOf(err) == 0 {
			t.Errorf("the old majority works on %s: %s", a.Name(), out)
		}
	}
	if s, err := two.Status(); err != nil || s.Cluster.Leader != "" {
		t.Errorf("%s leads the old cluster, %v", s.Cluster.Leader, err)
	}
	one.Must("join", "--as-new", "--yes")
	two.Proc.Terminate(30 * time.Second * harness.Slowness)
	two.Must("join", "--as-new", "--yes") // while the agent is stopped
	two.Start()
	harness.AwaitVoters(t, one, two, three)
	for _, a := range []*harness.Agent{one, two} {
		if got := a.Must("get", "after"); got != "recovery" || harness.ClusterIDOf(t, a) != fresh {
			t.Errorf("%s: after is %q", a.Name(), got)
		}
	}
}

// Two of five devices survive. The device with the newer log is recovered, and the other one joins
// it as a new device.
func TestRecoverTheMostAdvanced(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 6)
	var agents []*harness.Agent
	for i := range 6 {
		agents = append(agents, harness.NewAgent(t, net, i+1))
	}
	key := harness.FormOf(t, agents[:5]...)
	behind, ahead := agents[3], agents[4]
	behind.Proc.Kill()
	agents[0].Must("put", "late", "v")
	ahead.Must("get", "late")
	for _, a := range agents[:3] {
		a.Proc.Kill()
	}
	behind.Start()
	harness.AwaitNoLeader(t, behind, ahead)
	old := harness.ClusterIDOf(t, ahead)
	lab.Eventually(t, "the one behind is refused", 60*time.Second*harness.Slowness, func() error {
		_, err := behind.CLI("", "recover", "--yes", "--cluster-id", old)
		if harness.ExitCodeOf(err) != 1 {
			t.Fatalf("the one behind was recovered: %v", err)
		}
		if !strings.Contains(err.Error(), "device-5") {
			return err
		}
		return nil
	})
	var shown api.Status
	if err := json.Unmarshal([]byte(ahead.Must("recover", "--show", "--json")), &shown); err != nil || len(shown.Members) != 5 {
		t.Errorf("%+v, %v", shown, err)
	}
	lab.Eventually(t, "the recovery, once the dead count as not heard", 60*time.Second*harness.Slowness, func() error {
		_, err := ahead.CLI("", "recover", "--yes", "--cluster-id", old)
		return err
	})
	harness.AwaitVoters(t, ahead)
	if got := ahead.Must("get", "late"); got != "v" {
		t.Errorf("late is %q", got)
	}
	behind.AwaitFinding("recovered_without")
	behind.Must("join", "--as-new", "--yes")
	if _, err := agents[5].CLI(key+"\n", "join"); err != nil { // a new device
		t.Fatal(err)
	}
	agents[5].Start()
	harness.AwaitVoters(t, ahead, behind, agents[5])
	if got := behind.Must("get", "late"); got != "v" {
		t.Errorf("late is %q", got)
	}
}
