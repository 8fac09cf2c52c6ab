package locks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// eachDevice formats a text for each device and joins the texts with commas. %[1]d is the number of
// the device.
func eachDevice(format string) string {
	var all []string
	for i := 1; i <= devices; i++ {
		all = append(all, fmt.Sprintf(format, i))
	}
	return strings.Join(all, ",")
}

const asWorker = envRole + "=" + roleWorker

type edgeraft struct {
	ttl    time.Duration
	binary string
}

func buildEdgeraft(t *testing.T, ttl time.Duration) edgeraft {
	t.Helper()
	return edgeraft{ttl, agents.Build(t, "../..", "./cmd/edgeraft")}
}

// commands returns the processes of a device: the agent, and the wrapper of the program.
func (s edgeraft) commands(d *device) []lab.Command {
	key := filepath.Join(d.c.dir, "key")
	if _, err := os.Stat(key); err != nil {
		out, err := exec.Command(s.binary, "keygen").Output()
		if err != nil {
			d.c.t.Fatal(err)
		}
		if err := os.WriteFile(key, out, 0o600); err != nil {
			d.c.t.Fatal(err)
		}
	}
	d.disk = newDisk(d)
	env := []string{
		"EDGERAFT_DATA_DIR=" + d.disk.dir, "EDGERAFT_SOCKET=" + filepath.Join(d.run, "s"), "EDGERAFT_KEY_FILE=" + key,
		fmt.Sprintf("EDGERAFT_NAME=device-%d", d.i), fmt.Sprintf("EDGERAFT_BOOTSTRAP_EXPECT=%d", devices),
		"EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=" + eachDevice("10.77.0.%d:7521"), "EDGERAFT_CONFIG=/dev/null", asWorker,
	}
	return []lab.Command{
		{Name: "edgeraft run", Env: env, Args: []string{s.binary, "run"}},
		{Name: "edgeraft lock", Env: env, Args: append([]string{s.binary, "lock", "--restart", "--ttl", s.ttl.String(), "boiler", "--"}, d.program()...)},
	}
}

// wrapper returns the process that supervises the program on a device; 0: none is running.
func (d *device) wrapper() int {
	if p := d.processes[1].current; p != nil && p.Running() {
		return p.PID()
	}
	return 0
}
