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

// Without a majority each device tells people by itself, once, and again when that is over. The
// test waits for two minutes, in which nothing happens. The third device reaches nobody meanwhile, so it says nothing afterwards.
func TestAlarmsWithoutMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	alarms := map[*harness.Agent]string{}
	online := filepath.Join(t.TempDir(), "online")
	for i := range 3 {
		usesCLI := strings.Join(harness.Program, " ") + " list --stale >/dev/null || exit\n"
		program, told := filepath.Join(t.TempDir(), "alarm"), filepath.Join(t.TempDir(), "told")
		if i == 2 {
			usesCLI += "[ -e " + online + " ] || exit 7\n"
		}
		if err := os.WriteFile(program, []byte("#!/bin/sh\n"+usesCLI+"echo \"$1 $EDGERAFT_CODE\" >> "+told+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_ON_ALARM="+program)
		c.Agents, alarms[a] = append(c.Agents, a), told
	}
	harness.FormOf(t, c.Agents...)
	c.AwaitLeader(c.Agents)
	await := func(want string) {
		t.Helper()
		for _, a := range c.Agents[:2] {
			lab.Eventually(t, a.Name()+" tells "+want, 4*time.Minute*harness.Slowness, func() error {
				text, _ := os.ReadFile(alarms[a])
				if got := strings.Join(strings.Fields(string(text)), " "); got != want {
					return fmt.Errorf("it told %q", got)
				}
				return nil
			})
		}
	}
	net.Partition([]int{1}, []int{2}, []int{3})
	await("problem no_quorum")
	c.Agents[2].AwaitFinding("alarm_failed", "exit status 7")
	net.Heal()
	for _, a := range c.Agents {
		awaitWell(t, a, "with all back")
	}
	if err := os.WriteFile(online, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	await("problem no_quorum over no_quorum") // and nothing else, such as a missing leader
	if text, err := os.ReadFile(alarms[c.Agents[2]]); err == nil {
		t.Errorf("the third device has told %q", text)
	}
}

func TestAWaitingAlarmOutlastsItsLeader(t *testing.T) {
	t.Parallel()
	alarms := newAlarmLog(t)
	alarms.refuse()
	c := harness.NewCluster(t, lab.New(t, 3), alarms.setting())
	c.Form()
	first := c.AwaitLeader(c.Agents)
	first.AwaitCLI("queue", "put", "--attempts", "1", "door", "x")
	worker := first.Run("queue", "work", "door", "--", "false")
	first.AwaitFinding("alarm_failed", "a message waits")
	worker.Kill()
	first.Proc.Kill()

	// The next leader knows of the problem only from the list of the first one.
	other := c.Others(first)[0]
	other.AwaitCLI("queue", "drop", "door", "failed")
	first.Start()
	alarms.accept()
	alarms.await("problem:queue_failed", "over:queue_failed")
	awaitFine(c)
}
