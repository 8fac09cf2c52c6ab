package agent

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// awaitContact waits until each device hears all others and commits again. It returns the time that this
// took.
func awaitContact(c *harness.Cluster, what string) time.Duration {
	c.T.Helper()
	begin := time.Now()
	c.AwaitProgress(c.Agents)
	took := time.Since(begin)
	c.T.Logf("%s: all commit again after %.1f s", what, took.Seconds())
	return took
}

// oneCluster returns nil if all devices are members of one cluster with a leader. Two clusters fail
// the test at once.
func oneCluster(agents []*harness.Agent) error {
	ids := map[string]bool{}
	var missing []string
	for _, a := range agents {
		st, err := a.Status()
		if err != nil {
			return err
		}
		if st.Cluster.ID != "" {
			ids[st.Cluster.ID] = true
		}
		if st.Node.State != "member" || st.Cluster.Leader == "" {
			missing = append(missing, fmt.Sprintf("%s is %s of %q, leader %q: %+v", a.Name(), st.Node.State, st.Cluster.ID, st.Cluster.Leader, st.Findings))
		}
	}
	if len(ids) > 1 {
		agents[0].T.Fatalf("%d clusters were founded: %v", len(ids), ids)
	}
	if missing != nil {
		return errors.New(strings.Join(missing, "\n"))
	}
	return nil
}

func awaitFine(c *harness.Cluster) {
	c.T.Helper()
	c.AwaitScreens("^Everything is fine")
}

// rolesOf returns the role of each member as one device sees it.
func rolesOf(c *harness.Cluster, a *harness.Agent) map[string]string {
	c.T.Helper()
	var st api.Status
	lab.Eventually(c.T, a.Name()+" tells the roles", 30*time.Second*harness.Slowness, func() (err error) {
		st, err = a.Status()
		return err
	})
	roles := map[string]string{}
	for _, m := range st.Members {
		roles[m.Name] = m.Role
	}
	return roles
}

// awaitRoles waits until the given devices know the given number of voters, and know that the
// member none is not a voter.
func awaitRoles(c *harness.Cluster, on []*harness.Agent, voters int, none, when string) {
	c.T.Helper()
	for _, a := range on {
		lab.Eventually(c.T, fmt.Sprintf("%s: %s knows %d voters, and %q is none", when, a.Name(), voters, none), 60*time.Second*harness.Slowness, func() error {
			st, err := a.Status()
			if err != nil {
				return err
			}
			n := 0
			for _, m := range st.Members {
				if m.Role == "voter" {
					n++
				}
				if m.Role == "voter" && m.Name == none {
					return fmt.Errorf("%s is a voter", none)
				}
			}
			if n != voters || len(st.Members) != len(c.Agents) || st.Cluster.Leader == "" {
				return fmt.Errorf("members %+v", st.Members)
			}
			return nil
		})
	}
}
