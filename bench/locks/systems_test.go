package locks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// system runs a program on one of several devices.
type system interface {
	name() string
	// commands returns the processes of a device. The first one is the server.
	commands(*device) []lab.Command
	// wrapper returns the process that supervises the program on a device; 0: none is running.
	wrapper(*device) int
}

// newSystem builds the programs of a system.
func newSystem(t *testing.T, name string, ttl time.Duration) system {
	t.Helper()
	switch name {
	case "edgeraft", "shell":
		s := edgeraft{ttl, agents.Build(t, "../..", "./cmd/edgeraft")}
		if name == "shell" {
			return shell{s}
		}
		return s
	case "etcdctl":
		lab.NeedCommand(t, "etcd", "etcd-server")
		lab.NeedCommand(t, "etcdctl", "etcd-client")
		return etcdctl{ttl, "etcd", "etcdctl"}
	case "keepalived":
		lab.NeedCommand(t, "keepalived", "keepalived")
		return keepalived{ttl}
	}
	t.Fatalf("no system is called %q: want edgeraft, shell, etcdctl or keepalived", name)
	return nil
}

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

// second returns the second process of a device, which is the wrapper in most systems.
func second(d *device) int {
	if p := d.processes[1].current; p != nil && p.Running() {
		return p.PID()
	}
	return 0
}

type edgeraft struct {
	ttl    time.Duration
	binary string
}

func (edgeraft) name() string { return "edgeraft" }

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
	d.disk = newDisk(d, true)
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

func (edgeraft) wrapper(d *device) int { return second(d) }

type etcdctl struct {
	ttl            time.Duration
	server, client string
}

func (etcdctl) name() string { return "etcdctl" }

func (s etcdctl) commands(d *device) []lab.Command {
	d.disk = newDisk(d, false)
	peer, client := fmt.Sprintf("http://%s:2380", d.c.net.Addr(d.i)), fmt.Sprintf("http://%s:2379", d.c.net.Addr(d.i))
	return []lab.Command{
		{Name: "etcd", Args: []string{
			s.server, "--name", fmt.Sprint("m", d.i), "--data-dir", d.disk.dir,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client,
			"--initial-cluster", eachDevice("m%[1]d=http://10.77.0.%[1]d:2380"), "--log-level", "error",
		}},
		{Name: "etcdctl lock", Env: []string{asWorker}, Args: append([]string{
			s.client, "--endpoints", eachDevice("http://10.77.0.%d:2379"), "lock", "--ttl", strconv.Itoa(int(s.ttl.Seconds())), "boiler", "--",
		}, d.program()...)},
	}
}

func (etcdctl) wrapper(d *device) int { return second(d) }
