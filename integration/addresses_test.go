package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// found waits until each device hears all others and commits again. It returns the time that this
// took.
func (c *cluster) found(what string) time.Duration {
	c.t.Helper()
	begin := time.Now()
	c.awaitProgress(c.agents)
	took := time.Since(begin)
	c.t.Logf("%s: all commit again after %.1f s", what, took.Seconds())
	return took
}

// kept waits until a device has stored an address of each other device.
func (c *cluster) kept(a *agent, part string) {
	c.t.Helper()
	lab.Eventually(c.t, a.name()+" keeps "+part, 30*time.Second, func() error {
		text, err := os.ReadFile(filepath.Join(a.dir, "data", "addresses"))
		if n := strings.Count(string(text), part); err == nil && n < len(c.agents)-1 {
			err = fmt.Errorf("%d of them: %s", n, text)
		}
		return err
	})
}

// knows waits until each device has heard every other device at an address with this prefix.
func (c *cluster) knows(prefix string) {
	c.t.Helper()
	for _, a := range c.agents {
		lab.Eventually(c.t, a.name()+" knows where all others are", 60*time.Second, func() error {
			st, err := a.status()
			if err != nil {
				return err
			}
			for _, m := range st.Members {
				if !m.Self && !strings.HasPrefix(m.Address, prefix) {
					return fmt.Errorf("%s is at %s", m.Name, m.Address)
				}
			}
			return nil
		})
	}
}

// Addresses are hints. All addresses change at once, multicast fails, names and stored addresses
// remain, and interfaces disappear and return. The devices find each other without any command.
func TestAddressesChange(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	hosts := func(third int) { net.Hosts(fmt.Sprintf("10.%d.0.1 pi1.lan", third)) }
	renumber := func(third int) {
		for i := range 3 {
			net.Renumber(i+1, fmt.Sprintf("10.%d.0.%d/24", third, i+1))
		}
	}
	net.NoIPv6() // the link-local IPv6 addresses would not change
	hosts(77)
	c := newCluster(t, net, "EDGERAFT_PEERS=pi1.lan:7521")
	c.form()
	c.load = startLoad(t, c.agents)
	c.found("at first")

	renumber(80)
	c.found("all renumbered at once, found by multicast")

	net.Multicast(false)
	renumber(81)
	hosts(81)
	c.found("all renumbered at once without multicast, found by one name")

	c.knows("10.81.0.") // the followers know each other's addresses too

	net.Hosts() // the name no longer resolves
	leader := c.awaitLeader(c.agents)
	for _, a := range c.agents {
		a.proc.Terminate(10 * time.Second)
	}
	for _, a := range c.others(leader) {
		c.kept(a, "10.81.0.")
		a.start()
	}
	c.awaitLeader(c.others(leader)) // the followers find each other although the former leader, which knew both, is off
	leader.start()
	c.found("all restarted without multicast and names, found by what was kept")

	c.agents[1].proc.Kill()
	damaged := filepath.Join(c.agents[1].dir, "data", "addresses")
	if err := os.WriteFile(damaged, []byte(`{"version":1,"devices":[{"id"`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.agents[1].start()
	c.found("what one kept is damaged, and the others find it")

	net.Replug(2, "10.81.0.2/24")
	c.found("an interface made anew under its old name")
	net.Replug(3, "10.81.0.33/24")
	c.found("an interface made anew, with another address")
	c.load.end()
	c.check("after all changes of addresses")
}

// Devices with only IPv6 link-local addresses find each other by multicast, and then by their
// stored addresses. A link-local address is valid only with its zone.
func TestLinkLocalOnly(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net}
	for i := range 3 {
		net.Renumber(i + 1)
		c.agents = append(c.agents, newAgent(t, net, i+1))
	}
	c.form()
	c.load = startLoad(t, c.agents)
	c.found("link-local only")
	net.Multicast(false)
	for _, a := range c.agents {
		a.proc.Terminate(10 * time.Second)
		c.kept(a, "%eth0]:7521")
	}
	for _, a := range c.agents {
		a.start()
	}
	c.found("link-local only, restarted without multicast")
	st, err := c.agents[0].status()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range st.Members {
		if !m.Self && m.Address != "" && !strings.HasPrefix(m.Address, "[fe80:") {
			t.Errorf("%s is at %s", m.Name, m.Address)
		}
	}
	c.load.end()
}

// Devices on two networks use the second network when the first fails.
func TestTwoInterfaces(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 3)
	net.Second()
	c := newCluster(t, net)
	c.form()
	c.load = startLoad(t, c.agents)
	c.found("two networks")
	for i := range 3 {
		net.Link(i+1, "eth0", false)
	}
	c.found("the first network fails")
	for i := range 3 {
		net.Link(i+1, "eth0", true)
		net.Link(i+1, "eth1", false)
	}
	c.found("the first is back, the second fails")
	c.load.end()
}

// Devices that first hear each other at link-local addresses change to routable addresses later.
func TestLinkLocalAddressesAreLeft(t *testing.T) {
	t.Parallel()
	needMulticast(t)
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, "EDGERAFT_PEERS=169.254.7.1:7521,169.254.7.2:7521,169.254.7.3:7521"))
		net.Renumber(i+1, fmt.Sprintf("169.254.7.%d/16", i+1)) // as without a DHCP server
	}
	c.form()
	c.knows("169.254.7.")
	for i := range 3 {
		net.Renumber(i+1, fmt.Sprintf("169.254.7.%d/16", i+1), fmt.Sprintf("10.77.0.%d/24", i+1)) // now a DHCP server answers
	}
	c.knows("10.77.0.")
}
