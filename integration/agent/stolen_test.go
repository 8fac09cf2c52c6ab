package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A thief has one of three devices, and this device leads. One command excludes it. The other two
// devices elect a leader and continue, while the stolen device runs and restarts. The old
// invitation no longer admits any device.
func TestStolenDevice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := harness.NewCluster(t, net)
	harness.DetectRaces(c.Agents...)
	c.Form()
	one, two, thief := c.Agents[0], c.Agents[1], c.Agents[2]
	here := []*harness.Agent{one, two}
	c.Load = harness.StartLoad(t, here)
	var old, fresh api.Invitation
	invite := func(a *harness.Agent, into *api.Invitation) {
		t.Helper()
		if err := json.Unmarshal([]byte(a.Must("invite", "--json")), into); err != nil || into.Key == "" {
			t.Fatalf("invite printed %+v: %v", into, err)
		}
	}
	invite(thief, &old)
	one.Must("members", "transfer", "device-3")

	began := time.Now()
	if out := one.Must("members", "remove", "--stolen", "device-3"); !strings.Contains(out, "device-2 joined ") {
		t.Errorf("the devices that joined lately are not listed: %q", out)
	}
	took := time.Since(began)
	c.AwaitProgress(here)
	lab.Eventually(t, "the stolen device has no leader and does not lead", 30*time.Second*harness.Slowness, func() error {
		st, err := thief.Status()
		if err == nil && st.Cluster.Leader != "" {
			err = fmt.Errorf("its leader is %s", st.Cluster.Leader)
		}
		return err
	})
	for _, a := range here {
		lab.Eventually(t, a.Name()+" has two members and another invitation", 30*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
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

	thief.Proc.Kill()
	thief.Start()
	four := harness.NewAgent(t, net, 4)
	four.Start()
	if _, err := four.CLI(old.Key+"\n", "join"); err != nil {
		t.Fatal(err)
	}
	one.AwaitFinding("stranger")
	two.Proc.Kill() // the device then uses its stored data
	two.Start()
	c.AwaitProgress(here)
	if st, err := one.Status(); err != nil || len(st.Members) != 2 {
		t.Errorf("a device got in by the old invitation: %+v, %v", st.Members, err)
	}
	if _, err := four.CLI(fresh.Key+"\n", "join", "--replace-key"); err != nil {
		t.Fatal(err)
	}
	c.Agents = append(here, four)
	c.AwaitMembers()
	c.Load.End()
	c.Check("after the theft")
	if log := one.Proc.Log(); !strings.Contains(log, "removed as stolen") {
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
	c := harness.NewCluster(t, net)
	c.Form()
	one, two := c.Agents[0], c.Agents[1]
	here := []*harness.Agent{one, two}
	two.Proc.Kill()
	if _, err := one.CLI("", "members", "remove", "--stolen", "device-3"); err == nil || !strings.Contains(err.Error(), "is shut out") {
		t.Errorf("without a majority: %v", err)
	}
	two.Start()
	c.Load = harness.StartLoad(t, here)
	c.AwaitProgress(here)
	for _, a := range here {
		lab.Eventually(t, a.Name()+" has two members", 30*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
			if err == nil && len(st.Members) != 2 {
				err = fmt.Errorf("members are %+v", st.Members)
			}
			return err
		})
	}
	c.Load.End()
	c.Agents = here
	c.Check("after the theft")
}
