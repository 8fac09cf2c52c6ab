package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// withKey prepares n devices with the same key.
func withKey(t *testing.T, net *lab.Network, n int, settings ...string) []*agent {
	t.Helper()
	key := seal.NewKey()
	var agents []*agent
	for i := range n {
		a := newAgent(t, net, i+1, settings...)
		if err := seal.WriteKeyFile(filepath.Join(a.dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		agents = append(agents, a)
	}
	return agents
}

// peersOf returns settings with the addresses of n devices and without multicast.
func peersOf(n int) []string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("10.77.0.%d:7521", i+1))
	}
	return []string{"EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=" + strings.Join(all, ",")}
}

// A second device with a copy of a member's data directory stops before it acts as a member. It
// reports the next step and refuses to start again. The cluster continues with the original.
// Without the copied data, the device joins as a new device.
func TestCopiedDataDirectory(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := &cluster{t: t, net: net, agents: withKey(t, net, 4, append(peersOf(4), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	second := c.agents[3]
	c.agents = c.agents[:3]
	for _, a := range c.agents {
		a.start()
	}
	c.awaitMembers()
	c.load = startLoad(t, c.agents)
	c.awaitProgress(c.agents)
	original := c.agents[1]
	original.proc.Kill()
	image := filepath.Join(t.TempDir(), "image")
	for _, to := range []string{image, filepath.Join(second.dir, "data")} {
		if out, err := exec.Command("cp", "-a", filepath.Join(original.dir, "data"), to).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	original.start()
	c.awaitProgress(c.agents)

	for _, when := range []string{"at first", "again", "of an older boot"} {
		if when == "of an older boot" { // as with an old image
			original.proc.Kill()
			original.start()
			c.awaitProgress(c.agents)
			if err := os.RemoveAll(filepath.Join(second.dir, "data")); err != nil {
				t.Fatal(err)
			}
			if out, err := exec.Command("cp", "-a", image, filepath.Join(second.dir, "data")).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		second.proc = net.Start(second.i, lab.Command{Name: "the copy", Args: append(program, "run"), Env: second.env})
		if err := second.proc.Wait(30 * time.Second * slowness); err == nil {
			t.Errorf("%s: the copy ended as if all were well", when)
		}
		if log := second.proc.Log(); !strings.Contains(log, "a copy of its data directory") || !strings.Contains(log, "delete "+filepath.Join(second.dir, "data")) {
			t.Errorf("%s: the copy does not name the next step:\n%s", when, log)
		}
	}
	c.awaitProgress(c.agents)
	told := 0
	for _, a := range []*agent{c.agents[0], c.agents[2]} {
		st, err := a.status()
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range st.Findings {
			if w.Code == "copied_device" {
				told++
			}
		}
	}
	if told == 0 {
		t.Error("no other member warns of the copy")
	}
	if err := os.RemoveAll(filepath.Join(second.dir, "data")); err != nil {
		t.Fatal(err)
	}
	second.start()
	lab.Eventually(t, "it joins as a new device", 60*time.Second*slowness, func() error {
		st, err := second.status()
		if err == nil && (st.Node.State != "member" || len(st.Members) != 4) {
			err = fmt.Errorf("%s, %d members", st.Node.State, len(st.Members))
		}
		return err
	})
	c.load.end()
	c.check("with a copy refused")
}

// Two clusters with the same name and key were founded separately. They stay separate when they
// meet. Both report the problem and a next step that works.
func TestTwoClustersOfOneName(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 3)
	agents := withKey(t, net, 3)
	ids := map[string]bool{}
	for i, a := range agents[:2] {
		net.Isolate(1, 2)
		a.start()
		var setup api.Setup
		if err := json.Unmarshal([]byte(a.must("init", "--json")), &setup); err != nil {
			t.Fatal(err)
		}
		ids[setup.ClusterID] = true
		a.must("put", "cluster", fmt.Sprint(i))
	}
	if len(ids) != 2 {
		t.Fatalf("%d clusters were founded: %v", len(ids), ids)
	}
	// Discovery would find the other cluster in its next round, up to a minute later. A starting
	// device searches at once.
	agents[1].proc.Kill()
	net.Heal()
	agents[1].start()
	for _, a := range agents[:2] {
		found := a.awaitFinding("second_cluster")
		message := found.Text + found.Next
		st, err := a.status()
		if err != nil {
			t.Fatal(err)
		}
		for id := range ids {
			if id != st.Cluster.ID && !strings.Contains(message, id) {
				t.Errorf("%s does not name the other cluster: %s", a.name(), message)
			}
		}
		if !strings.Contains(message, "edgeraft join --as-new") {
			t.Errorf("%s does not name the next step: %s", a.name(), message)
		}
		a.awaitLog("A second cluster with this name and invitation exists")
	}
	// A third device joins exactly one of them.
	agents[2].start()
	lab.Eventually(t, "the third device belongs to one", 60*time.Second*slowness, func() error {
		st, err := agents[2].status()
		if err == nil && st.Node.State != "member" {
			err = errors.New(st.Node.State)
		}
		return err
	})
	for i, a := range agents[:2] {
		if got := a.must("get", "--stale", "cluster"); got != fmt.Sprint(i) {
			t.Errorf("the clusters mix: %s has %s", a.name(), got)
		}
	}
	st, err := agents[2].status()
	if err != nil {
		t.Fatal(err)
	}
	one, err := agents[0].status()
	if err != nil {
		t.Fatal(err)
	}
	other := agents[0] // the cluster without the third device
	if st.Cluster.ID == one.Cluster.ID {
		other = agents[1]
	}
	other.proc.Kill()
	if err := os.RemoveAll(filepath.Join(other.dir, "data")); err != nil {
		t.Fatal(err)
	}
	other.start()
	lab.Eventually(t, "one cluster is left", 60*time.Second*slowness, func() error { return oneCluster(agents) })
}
