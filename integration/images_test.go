package integration

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// copyCardTo stops the agent, and gives its data directory to other devices.
func (a *agent) copyCardTo(others ...*agent) {
	a.t.Helper()
	a.proc.Kill()
	for _, other := range others {
		if out, err := exec.Command("cp", "-a", filepath.Join(a.dir, "data"), other.dir).CombinedOutput(); err != nil {
			a.t.Fatalf("%v: %s", err, out)
		}
	}
}

func (a *agent) currentStatus() api.Status {
	a.t.Helper()
	st, err := a.status()
	if err != nil {
		a.t.Fatal(err)
	}
	return st
}

func TestCopiesOfAnImageFormACluster(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]string{"this release": "", "0.5": lab.ReleaseBinary(t, lab.FifthRelease), "0.6": lab.ReleaseBinary(t, lab.SixthRelease)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			net := lab.New(t, 4)
			agents := withKey(t, net, 4, append(peersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
			c := &cluster{t: t, net: net, agents: agents[:3]}
			image := agents[3]
			image.release = release
			image.start()
			id := image.currentStatus().Node.ID
			image.copyCardTo(c.agents...)
			for _, a := range c.agents {
				a.start()
				if a.currentStatus().Node.ID == id {
					t.Errorf("%s has the ID of the image", a)
				}
			}
			c.awaitMembers()
		})
	}
}

// A device that has asked to join may be admitted at any moment, so it keeps its ID. Its copies part when they meet.
func TestAnApplicantKeepsItsID(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	agents := withKey(t, net, 3, append(peersOf(3), "EDGERAFT_JOIN=manual")...)
	member := agents[0]
	applicant := agents[1]
	clone := agents[2]
	member.must("init")
	member.start()
	applicant.start()
	applicant.awaitFinding("not_admitted")
	id := applicant.currentStatus().Node.ID
	member.proc.Kill()
	applicant.copyCardTo(clone)
	applicant.start()
	if now := applicant.currentStatus().Node.ID; now != id {
		t.Fatalf("%s is %s after a restart", id, now)
	}

	clone.start()
	clone.awaitLog("another device has this identity")
	member.start()
	clone.awaitFinding("not_admitted")
	if clone.currentStatus().Node.ID == id {
		t.Error("the copy has kept the ID")
	}
}

// The card is copied after init. No third device could refuse the copy.
func TestTwinsSaySo(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 2)
	c := &cluster{t: t, net: net, agents: withKey(t, net, 2)}
	original := c.agents[0]
	clone := c.agents[1]
	original.start()
	original.must("init")
	original.copyCardTo(clone)
	original.start()
	clone.start()
	original.awaitFinding("same_identity")
	clone.awaitFinding("same_identity")

	clone.must("join", "--as-new", "--yes")
	c.awaitLeader(c.agents)
	clone.awaitLog("members=2")
	if slices.ContainsFunc(clone.currentStatus().Findings, func(f api.Finding) bool { return f.Code == "new_identity" }) {
		t.Error("the copy wants the place of its original")
	}
}

// The copies have one client ID, so the broker never connects both at once.
func TestTwinsSaySoThroughABroker(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	b := newBroker(t, net, 3, true)
	b.start()
	agents := withKey(t, net, 2, b.settings("mqtt")...)
	original := agents[0]
	clone := agents[1]
	original.start()
	original.must("init")
	original.copyCardTo(clone)
	original.start()
	clone.start()
	original.awaitFinding("same_identity", "the MQTT broker")
	clone.awaitFinding("same_identity", "the MQTT broker")
}
