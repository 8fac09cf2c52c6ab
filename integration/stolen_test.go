package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A thief has one of three devices, and this device leads. One command excludes it. The other two
// devices elect a leader and continue, while the stolen device runs and restarts. The old
// invitation no longer admits any device.
func TestStolenDevice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := newCluster(t, net)
	detectRaces(c.agents...)
	c.form()
	one, two, thief := c.agents[0], c.agents[1], c.agents[2]
	here := []*agent{one, two}
	c.load = startLoad(t, here)
	var old, fresh api.Invitation
	invite := func(a *agent, into *api.Invitation) {
		t.Helper()
		if err := json.Unmarshal([]byte(a.must("invite", "--json")), into); err != nil || into.Key == "" {
			t.Fatalf("invite printed %+v: %v", into, err)
		}
	}
	invite(thief, &old)
	one.must("members", "transfer", "device-3")

	began := time.Now()
	if out := one.must("members", "remove", "--stolen", "device-3"); !strings.Contains(out, "device-2 joined ") {
		t.Errorf("the devices that joined lately are not listed: %q", out)
	}
	took := time.Since(began)
	c.awaitProgress(here)
	lab.Eventually(t, "the stolen device has no leader and does not lead", 30*time.Second*slowness, func() error {
		st, err := thief.status()
		if err == nil && st.Cluster.Leader != "" {
			err = fmt.Errorf("its leader is %s", st.Cluster.Leader)
		}
		return err
	})
	for _, a := range here {
		lab.Eventually(t, a.name()+" has two members and another invitation", 30*time.Second*slowness, func() error {
			st, err := a.status()
			if err == nil && len(st.Members) != 2 {
				err = fmt.Errorf("members are %+v", st.Members)
			}
			if invite(a, &fresh); err == nil && fresh.Key == old.Key {
				err = errors.New("the invitation is the old one")
			}
			return err
		})
	}
	t.Logf("removed and listed no more after %v", took)

	thief.proc.Kill()
	thief.start()
	four := newAgent(t, net, 4)
	four.start()
	if _, err := four.cli(old.Key+"\n", "join"); err != nil {
		t.Fatal(err)
	}
	one.awaitFinding("stranger")
	two.proc.Kill() // the device then uses its stored data
	two.start()
	c.awaitProgress(here)
	if st, err := one.status(); err != nil || len(st.Members) != 2 {
		t.Errorf("a device got in by the old invitation: %+v, %v", st.Members, err)
	}
	if _, err := four.cli(fresh.Key+"\n", "join", "--replace-key"); err != nil {
		t.Fatal(err)
	}
	c.agents = append(here, four)
	c.awaitMembers()
	c.load.end()
	c.check("after the theft")
	if log := one.proc.Log(); !strings.Contains(log, "removed as stolen") {
		t.Error("the journal does not tell of it")
	}
}

// One of three devices is off when another is stolen, so there is no majority. The command still
// excludes the stolen device, and reports the remaining step. The third device returns with the old
// invitation, and may first contact the stolen device. At the end the two others have removed the
// stolen device without a further command.
func TestStolenDeviceWithoutMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := newCluster(t, net)
	c.form()
	one, two := c.agents[0], c.agents[1]
	here := []*agent{one, two}
	two.proc.Kill()
	if _, err := one.cli("", "members", "remove", "--stolen", "device-3"); err == nil || !strings.Contains(err.Error(), "is shut out") {
		t.Errorf("without a majority: %v", err)
	}
	two.start()
	c.load = startLoad(t, here)
	c.awaitProgress(here)
	for _, a := range here {
		lab.Eventually(t, a.name()+" has two members", 30*time.Second*slowness, func() error {
			st, err := a.status()
			if err == nil && len(st.Members) != 2 {
				err = fmt.Errorf("members are %+v", st.Members)
			}
			return err
		})
	}
	c.load.end()
	c.agents = here
	c.check("after the theft")
}
