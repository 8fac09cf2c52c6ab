package agent

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A device with the invitation searches for its cluster and reports that in its status. It joins.
// After its removal it joins again with the same command.
func TestFirstContact(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 2)
	one, two := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2)
	one.Start()
	two.Start()
	if out, _ := two.CLI("", "status"); !strings.Contains(out, "sudo edgeraft join") { // the exit code is 1, because the device is not set up
		t.Errorf("without an invitation: %s", out)
	}
	net.Isolate(2)
	one.Must("init")
	invitation := one.Must("invite")
	join := func() {
		t.Helper()
		if _, err := two.CLI(invitation+"\n", "join"); err != nil {
			t.Fatal(err)
		}
	}
	join()
	if out, _ := two.CLI("", "status"); !strings.Contains(out, "looking for the cluster") || strings.Contains(out, "edgeraft init") {
		t.Errorf("just after join: %s", out)
	}
	net.Heal()
	member := func(not string) (id string) {
		t.Helper()
		lab.Eventually(t, "device 2 is a member", 60*time.Second*harness.Slowness, func() error {
			st, err := two.Status()
			if err == nil && (st.Cluster.Leader == "" || st.Node.ID == not || len(st.Members) < 2) {
				err = fmt.Errorf("%+v", st)
			}
			id = st.Node.ID
			return err
		})
		return id
	}
	was := member("")
	one.Must("members", "remove", was)
	lab.Eventually(t, "device 2 knows that it was removed", 60*time.Second*harness.Slowness, func() error {
		if err := two.Client.Ready(t.Context()); code(err) != api.CodeRemoved {
			return errors.Join(errors.New("it does not say so"), err)
		}
		return nil
	})
	join()
	member(was)
}
