package agent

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
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A second device with a copy of a member's data directory stops before it acts as a member. It
// reports the next step and refuses to start again. The cluster continues with the original.
// Without the copied data, the device joins as a new device.
func TestCopiedDataDirectory(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 4, append(harness.PeersOf(4), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	second := c.Agents[3]
	c.Agents = c.Agents[:3]
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	c.Load = harness.StartLoad(t, c.Agents)
	c.AwaitProgress(c.Agents)
	original := c.Agents[1]
	original.Proc.Kill()
	image := filepath.Join(t.TempDir(), "image")
	for _, to := range []string{image, filepath.Join(second.Dir, "data")} {
		if out, err := exec.Command("cp", "-a", filepath.Join(original.Dir, "data"), to).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	original.Start()
	c.AwaitProgress(c.Agents)

	for _, when := range []string{"at first", "again", "of an older boot"} {
		if when == "of an older boot" { // as with an old image
			original.Proc.Kill()
			original.Start()
			c.AwaitProgress(c.Agents)
			if err := os.RemoveAll(filepath.Join(second.Dir, "data")); err != nil {
				t.Fatal(err)
			}
			if out, err := exec.Command("cp", "-a", image, filepath.Join(second.Dir, "data")).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		second.Proc = net.Start(second.Number, lab.Command{Name: "the copy", Args: append(harness.Program, "run"), Env: second.Env})
		if err := second.Proc.Wait(30 * time.Second * harness.Slowness); err == nil {
			t.Errorf("%s: the copy ended as if all were well", when)
		}
		if log := second.Proc.Log(); !strings.Contains(log, "a copy of its data directory") || !strings.Contains(log, "delete "+filepath.Join(second.Dir, "data")) {
			t.Errorf("%s: the copy does not name the next step:\n%s", when, log)
		}
	}
	c.AwaitProgress(c.Agents)
	told := 0
	for _, a := range []*harness.Agent{c.Agents[0], c.Agents[2]} {
		st, err := a.Status()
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
	if err := os.RemoveAll(filepath.Join(second.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	second.Start()
	lab.Eventually(t, "it joins as a new device", 60*time.Second*harness.Slowness, func() error {
		st, err := second.Status()
		if err == nil && (st.Node.State != "member" || len(st.Members) != 4) {
			err = fmt.Errorf("%s, %d members", st.Node.State, len(st.Members))
		}
		return err
	})
	c.Load.End()
	c.Check("with a copy refused")
}

// Two clusters with the same name and key were founded separately. They stay separate when they
// meet. Both report the problem and a next step that works.
func TestTwoClustersOfOneName(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 3)
	agents := harness.WithKey(t, net, 3)
	ids := map[string]bool{}
	for i, a := range agents[:2] {
		net.Isolate(1, 2)
		a.Start()
		var setup api.Setup
		if err := json.Unmarshal([]byte(a.Must("init", "--json")), &setup); err != nil {
			t.Fatal(err)
		}
		ids[setup.ClusterID] = true
		a.Must("put", "cluster", fmt.Sprint(i))
	}
	if len(ids) != 2 {
		t.Fatalf("%d clusters were founded: %v", len(ids), ids)
	}
	// Discovery would find the other cluster in its next round, up to a minute later. A starting
	// device searches at once.
	agents[1].Proc.Kill()
	net.Heal()
	agents[1].Start()
	for _, a := range agents[:2] {
		found := a.AwaitFinding("second_cluster")
		message := found.Text + found.Next
		st, err := a.Status()
		if err != nil {
			t.Fatal(err)
		}
		for id := range ids {
			if id != st.Cluster.ID && !strings.Contains(message, id) {
				t.Errorf("%s does not name the other cluster: %s", a.Name(), message)
			}
		}
		if !strings.Contains(message, "edgeraft join --as-new") {
			t.Errorf("%s does not name the next step: %s", a.Name(), message)
		}
		a.AwaitLog("A second cluster with this name and invitation exists")
	}
	// A third device joins exactly one of them.
	agents[2].Start()
	lab.Eventually(t, "the third device belongs to one", 60*time.Second*harness.Slowness, func() error {
		st, err := agents[2].Status()
		if err == nil && st.Node.State != "member" {
			err = errors.New(st.Node.State)
		}
		return err
	})
	for i, a := range agents[:2] {
		if got := a.Must("get", "--stale", "cluster"); got != fmt.Sprint(i) {
			t.Errorf("the clusters mix: %s has %s", a.Name(), got)
		}
	}
	st, err := agents[2].Status()
	if err != nil {
		t.Fatal(err)
	}
	one, err := agents[0].Status()
	if err != nil {
		t.Fatal(err)
	}
	other := agents[0] // the cluster without the third device
	if st.Cluster.ID == one.Cluster.ID {
		other = agents[1]
	}
	other.Proc.Kill()
	if err := os.RemoveAll(filepath.Join(other.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	other.Start()
	lab.Eventually(t, "one cluster is left", 60*time.Second*harness.Slowness, func() error { return oneCluster(agents) })
}
