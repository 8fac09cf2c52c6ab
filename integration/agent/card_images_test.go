package agent

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// copyCardTo stops the agent, and gives its data directory to other devices.
func copyCardTo(a *harness.Agent, others ...*harness.Agent) {
	a.T.Helper()
	a.Proc.Kill()
	for _, other := range others {
		if out, err := exec.Command("cp", "-a", filepath.Join(a.Dir, "data"), other.Dir).CombinedOutput(); err != nil {
			a.T.Fatalf("%v: %s", err, out)
		}
	}
}

func currentStatus(a *harness.Agent) api.Status {
	a.T.Helper()
	st, err := a.Status()
	if err != nil {
		a.T.Fatal(err)
	}
	return st
}

func TestCopiesOfAnImageFormACluster(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]string{"this release": "", "the last release": lab.ReleaseBinary(t, lab.LastRelease)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			net := lab.New(t, 4)
			agents := harness.WithKey(t, net, 4, append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
			c := &harness.Cluster{T: t, Net: net, Agents: agents[:3]}
			image := agents[3]
			image.Release = release
			image.Start()
			id := currentStatus(image).Node.ID
			copyCardTo(image, c.Agents...)
			for _, a := range c.Agents {
				a.Start()
				if currentStatus(a).Node.ID == id {
					t.Errorf("%s has the ID of the image", a)
				}
			}
			c.AwaitMembers()
		})
	}
}

// A device that has asked to join may be admitted at any moment, so it keeps its ID. Its copies part when they meet.
func TestAnApplicantKeepsItsID(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	agents := harness.WithKey(t, net, 3, append(harness.PeersOf(3), "EDGERAFT_JOIN=manual")...)
	member := agents[0]
	applicant := agents[1]
	clone := agents[2]
	member.Must("init")
	member.Start()
	applicant.Start()
	applicant.AwaitFinding("not_admitted")
	id := currentStatus(applicant).Node.ID
	member.Proc.Kill()
	copyCardTo(applicant, clone)
	applicant.Start()
	if now := currentStatus(applicant).Node.ID; now != id {
		t.Fatalf("%s is %s after a restart", id, now)
	}

	clone.Start()
	clone.AwaitLog("another device has this identity")
	member.Start()
	clone.AwaitFinding("not_admitted")
	if currentStatus(clone).Node.ID == id {
		t.Error("the copy has kept the ID")
	}
}

// The card is copied after init. No third device could refuse the copy.
func TestTwinsSaySo(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 2)
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 2)}
	original := c.Agents[0]
	clone := c.Agents[1]
	original.Start()
	original.Must("init")
	copyCardTo(original, clone)
	original.Start()
	clone.Start()
	original.AwaitFinding("same_identity")
	clone.AwaitFinding("same_identity")

	clone.Must("join", "--as-new", "--yes")
	c.AwaitLeader(c.Agents)
	clone.AwaitLog("members=2")
	if slices.ContainsFunc(currentStatus(clone).Findings, func(f api.Finding) bool { return f.Code == "new_identity" }) {
		t.Error("the copy wants the place of its original")
	}
}

// The copies have one client ID, so the broker never connects both at once.
func TestTwinsSaySoThroughABroker(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	b := harness.NewBroker(t, net, 3, true)
	b.Start()
	agents := harness.WithKey(t, net, 2, b.Settings("mqtt")...)
	original := agents[0]
	clone := agents[1]
	original.Start()
	original.Must("init")
	copyCardTo(original, clone)
	original.Start()
	clone.Start()
	original.AwaitFinding("same_identity", "the MQTT broker")
	clone.AwaitFinding("same_identity", "the MQTT broker")
}
