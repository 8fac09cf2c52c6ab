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

// Without a majority each device tells people by itself, once, and again when that is over. The
// test waits for two minutes, in which nothing happens. The third device reaches nobody meanwhile, so it says nothing afterwards.
func TestAlarmsWithoutMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net}
	alarms := map[*agent]string{}
	online := filepath.Join(t.TempDir(), "online")
	for i := range 3 {
		usesCLI := strings.Join(program, " ") + " list --stale >/dev/null || exit\n"
		program, told := filepath.Join(t.TempDir(), "alarm"), filepath.Join(t.TempDir(), "told")
		if i == 2 {
			usesCLI += "[ -e " + online + " ] || exit 7\n"
		}
		if err := os.WriteFile(program, []byte("#!/bin/sh\n"+usesCLI+"echo \"$1 $EDGERAFT_CODE\" >> "+told+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		a := newAgent(t, net, i+1, "EDGERAFT_ON_ALARM="+program)
		c.agents, alarms[a] = append(c.agents, a), told
	}
	formOf(t, c.agents...)
	c.awaitLeader(c.agents)
	await := func(want string) {
		t.Helper()
		for _, a := range c.agents[:2] {
			lab.Eventually(t, a.name()+" tells "+want, 4*time.Minute*slowness, func() error {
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
	c.agents[2].awaitFinding("alarm_failed", "exit status 7")
	net.Heal()
	for _, a := range c.agents {
		awaitWell(t, a, "with all back")
	}
	if err := os.WriteFile(online, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	await("problem no_quorum over no_quorum") // and nothing else, such as a missing leader
	if text, err := os.ReadFile(alarms[c.agents[2]]); err == nil {
		t.Errorf("the third device has told %q", text)
	}
}

func TestAWaitingAlarmOutlastsItsLeader(t *testing.T) {
	t.Parallel()
	alarms := newAlarmLog(t)
	alarms.refuse()
	c := newCluster(t, lab.New(t, 3), alarms.setting())
	c.form()
	first := c.awaitLeader(c.agents)
	first.awaitCLI("queue", "put", "--attempts", "1", "door", "x")
	worker := first.run("queue", "work", "door", "--", "false")
	first.awaitFinding("alarm_failed", "a message waits")
	worker.Kill()
	first.proc.Kill()

	// The next leader knows of the problem only from the list of the first one.
	other := c.others(first)[0]
	other.awaitCLI("queue", "drop", "door", "failed")
	first.start()
	alarms.accept()
	alarms.await("problem:queue_failed", "over:queue_failed")
	c.awaitFine()
}
