package failover

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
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
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
			"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	c.Form()
	wrappers := map[*harness.Agent]*lab.Process{}
	for _, a := range c.Agents {
		wrappers[a] = net.Start(a.Number, lab.Command{Name: "the wrapper of " + a.Name(), Env: a.Env,
			Args: append(slices.Clone(harness.Program), "lock", "--restart", "--ttl", harness.LockTTL.String(), "--ip", ip+"/24", "web", "--", "sleep", "1000")})
	}
	in := func(device int, argv ...string) (string, error) {
		out, err := exec.Command("ip", append([]string{"netns", "exec", net.Namespace(device)}, argv...)...).CombinedOutput()
		return string(out), err
	}
	holders := func() (all []*harness.Agent) {
		for _, a := range c.Agents {
			if out, err := in(a.Number, "ip", "-4", "addr", "show", "dev", "eth0"); err != nil {
				t.Fatal(err)
			} else if strings.Contains(out, ip+"/32") {
				all = append(all, a)
			}
		}
		return all
	}
	reached := func(not *harness.Agent) (holder *harness.Agent) {
		t.Helper()
		lab.Eventually(t, ip+" is reached", 10*harness.LockTTL*harness.Slowness, func() error {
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
	if out := first.Must("locks"); !strings.Contains(out, ip) {
		t.Errorf("edgeraft locks says %q", out)
	}
	for address, want := range map[string]string{ip: "it belongs to web", net.Addr(first.Number): "own address"} {
		argv := slices.Concat([]string{"env"}, first.Env, harness.Program, []string{"lock", "--ip", address, "other", "--", "true"})
		if out, err := in(first.Number, argv...); err == nil || !strings.Contains(out, want) {
			t.Errorf("lock --ip %s: %v: %s", address, err, out)
		}
	}
	net.Isolate(first.Number)
	second := reached(first)
	net.Heal()
	second.Proc.Kill() // only the agent: the wrapper cannot renew the lock
	third := reached(second)
	wrappers[third].Kill() // the guard of the wrapper removes the address
	reached(third)
}

// The interface is chosen when the lock is acquired, and again while the program runs.
func TestVirtualIPChangesItsInterface(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	ip := func(commands string) string {
		cmd := exec.Command("ip", "-n", a.Net.Namespace(a.Number), "-batch", "-")
		cmd.Stdin = strings.NewReader(commands)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", commands, err, out)
		}
		return string(out)
	}
	plug := func(link, address string) {
		ip(fmt.Sprintf("link add %s up type veth peer name %[1]s-far\nlink set %[1]s-far up\naddr add %s dev %[1]s\n", link, address))
	}
	awaitOn := func(link string) {
		lab.Eventually(t, "only "+link+" has the address", time.Minute*harness.Slowness, func() error {
			if out := ip("addr show to 10.78.0.5\n"); strings.Count(out, "inet ") != 1 || !strings.Contains(out, link) {
				return errors.New(out)
			}
			return nil
		})
	}
	plug("usb0", "10.78.0.1/24")
	status, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	c := &harness.Cluster{T: t, Agents: []*harness.Agent{a}}
	if err := a.Client.Drain(t.Context(), status.Node.ID, true); err != nil {
		t.Fatal(err)
	}
	a.Run("lock", "--ip", "10.78.0.5", "--restart", "web", "--", "sleep", "1000")
	c.AwaitScreens(a.Name() + "( is not ready)?: the device is drained")
	ip("link del usb0\n")
	plug("usb0", "10.78.0.1/24")
	if err := a.Client.Drain(t.Context(), status.Node.ID, false); err != nil {
		t.Fatal(err)
	}
	awaitOn("usb0")
	plug("wlan0", "10.78.0.2/24")
	ip("link set usb0-far down\n")
	awaitOn("wlan0")
}
