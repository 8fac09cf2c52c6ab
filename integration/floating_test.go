package integration

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// A floating address moves with the lock. Another device on the network always reaches the device
// that runs the program, after each fault of the previous owner. Two devices never have the address
// at the same time.
func TestFloatingAddress(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "ping", "iputils-ping")
	const visitor, ip = 4, "10.77.0.50"
	net := lab.New(t, visitor)
	c := &cluster{t: t, net: net}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
			"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	c.form()
	wrappers := map[*agent]*lab.Process{}
	for _, a := range c.agents {
		wrappers[a] = net.Start(a.i, lab.Command{Name: "the wrapper of " + a.name(), Env: a.env,
			Args: append(slices.Clone(program), "lock", "--restart", "--ttl", lockTTL.String(), "--ip", ip+"/24", "web", "--", "sleep", "1000")})
	}
	in := func(device int, argv ...string) (string, error) {
		out, err := exec.Command("ip", append([]string{"netns", "exec", net.Namespace(device)}, argv...)...).CombinedOutput()
		return string(out), err
	}
	holders := func() (all []*agent) {
		for _, a := range c.agents {
			if out, err := in(a.i, "ip", "-4", "addr", "show", "dev", "eth0"); err != nil {
				t.Fatal(err)
			} else if strings.Contains(out, ip+"/24") {
				all = append(all, a)
			}
		}
		return all
	}
	reached := func(not *agent) (holder *agent) {
		t.Helper()
		lab.Eventually(t, ip+" is reached", 10*lockTTL*slowness, func() error {
			now := holders()
			if len(now) != 1 || now[0] == not {
				return fmt.Errorf("%d devices have it", len(now))
			}
			holder = now[0]
			out, err := in(visitor, "ping", "-c", "1", "-W", "1", ip)
			if err != nil {
				return errors.New(out)
			}
			return nil
		})
		return holder
	}
	first := reached(nil)
	if out := first.must("locks"); !strings.Contains(out, ip) {
		t.Errorf("edgeraft locks says %q", out)
	}
	for address, want := range map[string]string{ip: "it belongs to web", net.Addr(first.i): "own address"} {
		argv := slices.Concat([]string{"env"}, first.env, program, []string{"lock", "--ip", address, "other", "--", "true"})
		if out, err := in(first.i, argv...); err == nil || !strings.Contains(out, want) {
			t.Errorf("lock --ip %s: %v: %s", address, err, out)
		}
	}
	net.Isolate(first.i)
	second := reached(first)
	net.Heal()
	second.proc.Kill() // only the agent: the wrapper cannot renew the lock
	third := reached(second)
	wrappers[third].Kill() // the guard of the wrapper removes the address
	reached(third)
}
