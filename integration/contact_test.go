package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A device with the invitation searches for its cluster and reports that in its status. It joins.
// After its removal it joins again with the same command.
func TestFirstContact(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 2)
	one, two := newAgent(t, net, 1), newAgent(t, net, 2)
	one.start()
	two.start()
	if out, _ := two.cli("", "status"); !strings.Contains(out, "sudo edgeraft join") { // the exit code is 1, because the device is not set up
		t.Errorf("without an invitation: %s", out)
	}
	net.Isolate(2)
	one.must("init")
	invitation := one.must("invite")
	join := func() {
		t.Helper()
		if _, err := two.cli(invitation+"\n", "join"); err != nil {
			t.Fatal(err)
		}
	}
	join()
	if out, _ := two.cli("", "status"); !strings.Contains(out, "looking for the cluster") || strings.Contains(out, "edgeraft init") {
		t.Errorf("just after join: %s", out)
	}
	net.Heal()
	member := func(not string) (id string) {
		t.Helper()
		lab.Eventually(t, "device 2 is a member", 60*time.Second*slowness, func() error {
			st, err := two.status()
			if err == nil && (st.Cluster.Leader == "" || st.Node.ID == not || len(st.Members) < 2) {
				err = fmt.Errorf("%+v", st)
			}
			id = st.Node.ID
			return err
		})
		return id
	}
	was := member("")
	one.must("members", "remove", was)
	lab.Eventually(t, "device 2 knows that it was removed", 60*time.Second*slowness, func() error {
		if err := two.client.Ready(t.Context()); code(err) != api.CodeRemoved {
			return errors.Join(errors.New("it does not say so"), err)
		}
		return nil
	})
	join()
	member(was)
}
