package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The card of a follower loses a write after its flush, and the leader is off during the next election.
func TestAMemberWithAChangeThatTheClusterHasLost(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t)
	a := c.AwaitLeader(c.Agents)
	others := c.Others(a)
	forgetful := others[0]
	absent := others[1]
	absent.Proc.Kill()
	a.Must("put", "door", "shut")
	log := filepath.Join(forgetful.Dir, "data", "log.db")
	before, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	a.Must("put", "door", "open")
	forgetful.Proc.Kill()
	a.Proc.Terminate(10 * time.Second * harness.Slowness)
	writeFile(t, log, before)
	forgetful.Start()
	absent.Start()
	c.AwaitLeader(others)

	a.Start()
	c.AwaitFindingOnAll("diverged", "has lost changes")
	a.Proc.Kill()
	a.Start()
	if found := a.AwaitFinding("diverged"); !strings.Contains(found.Next, "join --as-new") {
		t.Errorf("the advice is %q", found.Next)
	}
	// Until they hear of the restarted agent, the others rightly call it silent.
	for _, member := range c.Agents {
		lab.Eventually(t, member.Name()+" has one diagnosis", time.Minute*harness.Slowness, func() error {
			var codes []string
			for _, found := range member.MustStatus().Findings {
				if found.Device == a.Name() {
					codes = append(codes, found.Code)
				}
			}
			if !slices.Equal(codes, []string{"diverged"}) {
				return fmt.Errorf("the findings about %s are %v", a.Name(), codes)
			}
			return nil
		})
	}
	a.Expect(1, "the cluster has lost", "get", "--stale", "door")
	a.Must("join", "--as-new", "--yes")
	if got := a.AwaitCLI("get", "door"); got != "shut" {
		t.Errorf("the door is %q", got)
	}
}
