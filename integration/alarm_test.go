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
// test waits for two minutes, in which nothing happens.
func TestAlarmsWithoutMajority(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net}
	alarms := map[*agent]string{}
	for i := range 3 {
		usesCLI := strings.Join(program, " ") + " list --stale >/dev/null || exit\n"
		program, told := filepath.Join(t.TempDir(), "alarm"), filepath.Join(t.TempDir(), "told")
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
		for _, a := range c.agents {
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
	net.Heal()
	for _, a := range c.agents {
		awaitWell(t, a, "with all back")
	}
	await("problem no_quorum over no_quorum") // and nothing else, such as a missing leader
}
