package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A device with a damaged or missing database becomes a new device and replaces its old entry,
// without an operator, while the other devices run. It receives the whole state again, and no
// acknowledged write is lost.
func TestDamagedStorageHeals(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1,
			"EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521"))
	}
	c.Form()
	for i := range 100 {
		c.Agents[i%3].Must("put", fmt.Sprint("key/", i), "before")
	}
	for round, harm := range []struct {
		what string
		do   func(database string) error
	}{
		{"behind the first pages there is noise", func(database string) error { return overwrite(database, 0.001, 0.5, 0xa5) }},
		{"it is gone", os.Remove},
		{"all of it is zeros", func(database string) error { return overwrite(database, 0, 1, 0) }},
		{"it is cut short", func(database string) error { return os.Truncate(database, 20_000) }},
	} {
		victim := c.Agents[round%3]
		if round%2 == 0 {
			victim = c.AwaitLeader(c.Agents)
		}
		st, err := victim.Status()
		if err != nil {
			t.Fatal(err)
		}
		old := st.Node.ID
		victim.Proc.Kill()
		if err := harm.do(filepath.Join(victim.Dir, "data", "log.db")); err != nil {
			t.Fatal(err)
		}
		victim.Start()
		awaitPlace(c, victim, old, harm.what)
		if round == 0 {
			victim.AwaitFinding("storage_kept", "has healed")
		}
		c.Agents[(round+1)%3].Must("put", fmt.Sprint("round/", round), "after")
		if got := victim.Must("list", "--json"); got != c.Others(victim)[0].Must("list", "--json") {
			t.Errorf("%s: the states differ", harm.what)
		}
	}
}

// awaitPlace waits until all devices know three voters and no longer list the old ID.
func awaitPlace(c *harness.Cluster, victim *harness.Agent, old, what string) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, fmt.Sprintf("%s: %s sees %s in its own place", what, a.Name(), victim.Name()), 90*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
			if err != nil {
				return err
			}
			voters := 0
			for _, m := range st.Members {
				if m.ID == old {
					return fmt.Errorf("%s is still a member: %+v", old, st.Members)
				}
				if m.Role == "voter" {
					voters++
				}
			}
			if voters != 3 || len(st.Members) != 3 {
				return fmt.Errorf("members %+v, findings %+v", st.Members, st.Findings)
			}
			return nil
		})
	}
}

// overwrite sets the bytes of a part of a file to b.
func overwrite(name string, from, to float64, b byte) error {
	data, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	for i := int(from * float64(len(data))); i < int(to*float64(len(data))); i++ {
		data[i] = b
	}
	return os.WriteFile(name, data, 0o600)
}
