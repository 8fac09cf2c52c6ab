// Package agents runs edgeraft agents for the measurements of this module.
package agents

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const (
	// envBinary is the environment variable with the program to measure. By default it is built.
	envBinary = "EDGERAFT_TEST_BINARY"
	maxVoters = 5 // the default of the setting max_voters
	settle    = time.Minute
)

// Cluster is a set of devices with one key. An error fails the test.
type Cluster struct {
	t      testing.TB
	Agents []*Agent
}

// Agent is one device. Its files outlive its process.
type Agent struct {
	*client.Client
	Number  int // of its device in the network
	Name    string
	Addr    string // for packets of other devices
	Command lab.Command
	Process *lab.Process // the latest process
	t       testing.TB
	dir     string
	run     func(lab.Command) *lab.Process
}

// New prepares agents on the devices 1 to n of a network. Without a network, all agents use the
// loopback interface. The settings are environment variables.
func New(t testing.TB, on *lab.Network, n int, settings ...string) *Cluster {
	t.Helper()
	program := os.Getenv(envBinary)
	if program == "" {
		program = Build(t, "../..", "./cmd/edgeraft")
	}
	c := &Cluster{t: t}
	key := filepath.Join(t.TempDir(), "key")
	var local []string
	for _, port := range Ports(t, n) {
		local = append(local, fmt.Sprintf("127.0.0.1:%d", port))
	}
	for i := range n {
		a := &Agent{t: t, Number: i + 1, Name: clustertest.Name(i + 1), dir: t.TempDir()}
		socket := filepath.Join(a.dir, "s")
		a.Client = client.New(socket)
		t.Cleanup(a.Close)
		a.Command = lab.Command{Name: "the agent of " + a.Name, Args: []string{program, "run"}, Env: append([]string{
			"EDGERAFT_CONFIG=/dev/null", "EDGERAFT_NAME=" + a.Name, "EDGERAFT_KEY_FILE=" + key,
			"EDGERAFT_DATA_DIR=" + a.dataDir(), "EDGERAFT_SOCKET=" + socket,
		}, settings...)}
		if on == nil {
			a.Addr = local[i]
			a.Command.Env = append(a.Command.Env, "EDGERAFT_DISCOVERY=off", "EDGERAFT_UDP_LISTEN="+a.Addr, "EDGERAFT_PEERS="+strings.Join(local, ","))
			a.run = func(command lab.Command) *lab.Process { return lab.Start(t, command) }
		} else {
			a.Addr = on.Addr(i+1) + ":7521"
			a.run = func(command lab.Command) *lab.Process { return on.Start(i+1, command) }
		}
		c.Agents = append(c.Agents, a)
	}
	return c
}

// Use makes all devices run another program from their next start.
func (c *Cluster) Use(program string) {
	for _, a := range c.Agents {
		a.Command.Args[0] = program
	}
}

// Build builds a program and returns its file. module is the directory of its module.
func Build(t testing.TB, module, program string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), filepath.Base(program))
	cmd := exec.Command("go", "build", "-trimpath", "-o", binary, program)
	cmd.Dir, cmd.Env = module, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", program, err, out)
	}
	return binary
}

// Ports returns free ports of the loopback interface.
func Ports(t testing.TB, n int) (ports []int) {
	t.Helper()
	for range n {
		ports = append(ports, testenv.Port(t))
	}
	return ports
}

// Start starts the agent, and does not wait until it answers.
func (a *Agent) Start() { a.t.Helper(); a.Process = a.run(a.Command) }

// Edgeraft returns a command of the agent's program that talks to this agent.
func (a *Agent) Edgeraft(args ...string) lab.Command {
	return lab.Command{
		Name: "edgeraft " + args[0] + " on " + a.Name,
		Args: append([]string{a.Command.Args[0]}, args...),
		Env:  a.Command.Env,
	}
}

// KeepDataIn gives the agent another data directory. Call it before the cluster is founded.
func (a *Agent) KeepDataIn(dir string) {
	a.Command.Env = append(a.Command.Env, "EDGERAFT_DATA_DIR="+dir)
}

// Disk gives the agent a disk with adjustable sync times.
func (a *Agent) Disk() *powercut.Disk { a.t.Helper(); return lab.Disk(a.t, a.dataDir()) }

// String implements clustertest.Device.
func (a *Agent) String() string { return a.Name }

// AskStatus implements clustertest.Device.
func (a *Agent) AskStatus() (api.Status, error) { return clustertest.Status(a.Client, settle) }

func (a *Agent) dataDir() string { return filepath.Join(a.dir, "data") }

// Init founds the cluster on the first device while no agent runs. The other devices have the same
// key, and join when their agents start.
func (c *Cluster) Init() {
	c.t.Helper()
	command := c.Agents[0].Command
	command.Args = []string{command.Args[0], "init"}
	if p := c.Agents[0].run(command); p.Wait(settle) != nil {
		c.t.Fatalf("edgeraft init: %s", p.Log())
	}
}

// Found founds the cluster and starts all agents.
func (c *Cluster) Found() {
	c.t.Helper()
	c.Init()
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
}

// AwaitMembers waits until every device knows a leader, all members, and as many voters as there
// may be.
func (c *Cluster) AwaitMembers() {
	c.t.Helper()
	clustertest.AwaitMembers(c.t, settle, c.Agents, clustertest.Want{Voters: min(len(c.Agents), maxVoters), Members: len(c.Agents)})
}

// Leader waits until all devices follow one of them, and returns that device.
func (c *Cluster) Leader() *Agent {
	c.t.Helper()
	return clustertest.AwaitLeader(c.t, settle, c.Agents)
}
