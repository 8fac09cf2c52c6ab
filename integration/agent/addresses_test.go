package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// awaitStoredAddresses waits until a device has stored an address of each other device.
func awaitStoredAddresses(c *harness.Cluster, a *harness.Agent, part string) {
	c.T.Helper()
	lab.Eventually(c.T, a.Name()+" keeps "+part, 30*time.Second, func() error {
		text, err := os.ReadFile(filepath.Join(a.Dir, "data", "addresses"))
		if n := strings.Count(string(text), part); err == nil && n < len(c.Agents)-1 {
			err = fmt.Errorf("%d of them: %s", n, text)
		}
		return err
	})
}

// awaitHeardAt waits until each device has heard every other device at an address with this prefix.
func awaitHeardAt(c *harness.Cluster, prefix string) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, a.Name()+" knows where all others are", 60*time.Second, func() error {
			st, err := a.Status()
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
	c := harness.NewCluster(t, net, "EDGERAFT_PEERS=pi1.lan:7521")
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	awaitContact(c, "at first")

	renumber(80)
	awaitContact(c, "all renumbered at once, found by multicast")

	net.Multicast(false)
	renumber(81)
	hosts(81)
	awaitContact(c, "all renumbered at once without multicast, found by one name")

	awaitHeardAt(c, "10.81.0.") // the followers know each other's addresses too

	net.Hosts() // the name no longer resolves
	leader := c.AwaitLeader(c.Agents)
	for _, a := range c.Agents {
		a.Proc.Terminate(10 * time.Second)
	}
	for _, a := range c.Others(leader) {
		awaitStoredAddresses(c, a, "10.81.0.")
		a.Start()
	}
	c.AwaitLeader(c.Others(leader)) // the followers find each other although the former leader, which knew both, is off
	leader.Start()
	awaitContact(c, "all restarted without multicast and names, found by what was kept")

	c.Agents[1].Proc.Kill()
	damaged := filepath.Join(c.Agents[1].Dir, "data", "addresses")
	if err := os.WriteFile(damaged, []byte(`{"version":1,"devices":[{"id"`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Agents[1].Start()
	awaitContact(c, "what one kept is damaged, and the others find it")

	net.Replug(2, "10.81.0.2/24")
	awaitContact(c, "an interface made anew under its old name")
	net.Replug(3, "10.81.0.33/24")
	awaitContact(c, "an interface made anew, with another address")
	c.Load.End()
	c.Check("after all changes of addresses")
}

// Devices with only IPv6 link-local addresses find each other by multicast, and then by their
// stored addresses. A link-local address is valid only with its zone.
func TestLinkLocalOnly(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		net.Renumber(i + 1)
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1))
	}
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	awaitContact(c, "link-local only")
	net.Multicast(false)
	for _, a := range c.Agents {
		a.Proc.Terminate(10 * time.Second)
		awaitStoredAddresses(c, a, "%eth0]:7521")
	}
	for _, a := range c.Agents {
		a.Start()
	}
	awaitContact(c, "link-local only, restarted without multicast")
	st, err := c.Agents[0].Status()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range st.Members {
		if !m.Self && m.Address != "" && !strings.HasPrefix(m.Address, "[fe80:") {
			t.Errorf("%s is at %s", m.Name, m.Address)
		}
	}
	c.Load.End()
}

// Devices on two networks use the second network when the first fails.
func TestTwoInterfaces(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 3)
	net.Second()
	c := harness.NewCluster(t, net)
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	awaitContact(c, "two networks")
	for i := range 3 {
		net.Link(i+1, "eth0", false)
	}
	awaitContact(c, "the first network fails")
	for i := range 3 {
		net.Link(i+1, "eth0", true)
		net.Link(i+1, "eth1", false)
	}
	awaitContact(c, "the first is back, the second fails")
	c.Load.End()
}

// Devices that first hear each other at link-local addresses change to routable addresses later.
func TestLinkLocalAddressesAreLeft(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_PEERS=169.254.7.1:7521,169.254.7.2:7521,169.254.7.3:7521"))
		net.Renumber(i+1, fmt.Sprintf("169.254.7.%d/16", i+1)) // as without a DHCP server
	}
	c.Form()
	awaitHeardAt(c, "169.254.7.")
	for i := range 3 {
		net.Renumber(i+1, fmt.Sprintf("169.254.7.%d/16", i+1), fmt.Sprintf("10.77.0.%d/24", i+1)) // now a DHCP server answers
	}
	awaitHeardAt(c, "10.77.0.")
}
