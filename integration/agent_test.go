package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// agent is one device: its directory, and its process while the agent runs. The directory outlives
// the process.
type agent struct {
	t   testing.TB
	net *lab.Network
	i   int
	dir string
	// program is the command to run; nil: the program under test.
	program []string
	release string // the binary of an earlier release, for the agent and all commands; "": none
	env     []string
	proc    *lab.Process
	client  *client.Client
}

// newAgent prepares device i. Only the name and the paths of its files are configured.
func newAgent(t testing.TB, net *lab.Network, i int, settings ...string) *agent {
	t.Helper()
	a := &agent{t: t, net: net, i: i, dir: t.TempDir()}
	config := filepath.Join(a.dir, "edgeraft.toml")
	text := fmt.Sprintf("name = %q\ndata_dir = %q\n", a.name(), filepath.Join(a.dir, "data"))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(a.dir, "s")
	a.env = append([]string{
		"EDGERAFT_CONFIG=" + config,
		"EDGERAFT_SOCKET=" + socket,
		"EDGERAFT_KEY_FILE=" + filepath.Join(a.dir, "cluster.key"),
		// The test compares the whole history.
		"EDGERAFT_LIMITS_WATCH_HISTORY_BYTES=33554432",
	}, settings...)
	a.client = client.New(socket)
	t.Cleanup(a.client.Close)
	register(a)
	return a
}

// registry has the agents of each network.
var registry = struct {
	mu sync.Mutex
	on map[*lab.Network][]*agent
}{on: map[*lab.Network][]*agent{}}

func register(a *agent) {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	registry.on[a.net] = append(registry.on[a.net], a)
	a.t.Cleanup(func() {
		registry.mu.Lock()
		defer registry.mu.Unlock()
		delete(registry.on, a.net)
	})
}

// agentsOn returns all agents of a network, including stopped ones.
func agentsOn(net *lab.Network) []*agent {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	return slices.Clone(registry.on[net])
}

func (a *agent) name() string { return clustertest.Name(a.i) }

// These methods implement clustertest.Device and clustertest.Console.

func (a *agent) String() string                                        { return a.name() }
func (a *agent) AskStatus() (api.Status, error)                        { return a.status() }
func (a *agent) Edgeraft(stdin string, args ...string) (string, error) { return a.cli(stdin, args...) }

// commandLine returns a command of the version that is installed on this device.
func (a *agent) commandLine(args ...string) []string {
	if a.release != "" {
		return append([]string{a.release}, args...)
	}
	return slices.Concat(program, args)
}

func (a *agent) start() {
	a.t.Helper()
	run := a.commandLine()
	if a.program != nil {
		run = a.program
	}
	a.proc = a.net.Start(a.i, lab.Command{Name: "the agent of " + a.name(), Args: append(run[:len(run):len(run)], "run"), Env: a.env})
	lab.Eventually(a.t, a.name()+" answers", 10*time.Second*slowness, func() error {
		_, err := a.status()
		return err
	})
}

func (a *agent) status() (api.Status, error) {
	if a.proc == nil || !a.proc.Running() {
		return api.Status{}, fmt.Errorf("%s does not run", a.name())
	}
	return clustertest.Status(a.client, 5*time.Second*slowness)
}

// awaitFinding waits until the status has a finding with this code and all of the words.
func (a *agent) awaitFinding(code string, words ...string) (found api.Finding) {
	a.t.Helper()
	lab.Eventually(a.t, a.name()+" finds "+code, 60*time.Second*slowness, func() error {
		st, err := a.status()
		if err != nil {
			return err
		}
		for _, found = range st.Findings {
			text := found.Text + " " + found.Detail
			if found.Code == code && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }) {
				return nil
			}
		}
		return fmt.Errorf("findings are %+v", st.Findings)
	})
	return found
}

// awaitLog waits until the agent has logged the words.
func (a *agent) awaitLog(words string) {
	a.t.Helper()
	lab.Eventually(a.t, a.name()+" logs "+words, 30*time.Second*slowness, func() error {
		if !strings.Contains(a.proc.Log(), words) {
			return errors.New("it has not")
		}
		return nil
	})
}

// cli runs one command of the command line and returns its standard output. The command has its own
// --timeout. The deadline here only ends a command that hangs.
func (a *agent) cli(stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute*slowness)
	defer cancel()
	argv := a.commandLine(args...)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "EDGERAFT_") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	cmd.Env = append(cmd.Env, a.env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s on %s: %w: %s", strings.Join(args, " "), a.name(), err, stderr.String())
	}
	return stdout.String(), nil
}

// must is cli for a command that has to succeed.
func (a *agent) must(args ...string) string {
	a.t.Helper()
	out, err := a.cli("", args...)
	if err != nil {
		a.t.Fatal(err)
	}
	return strings.TrimSuffix(out, "\n")
}

// propose commits a command with the command line.
func (a *agent) propose(command string) (api.Applied, error) {
	var applied api.Applied
	out, err := a.cli("", "propose", "--json", command)
	if err == nil {
		err = json.Unmarshal([]byte(out), &applied)
	}
	return applied, err
}

// history returns the lines of `watch --from 1 --json` up to the event at an index.
func (a *agent) history(upTo uint64) []string {
	a.t.Helper()
	var out collector
	watch := lab.Start(a.t, lab.Command{Name: "watch on " + a.name(), Args: append(program, "watch", "--from", "1", "--json"),
		Env: a.env, Stdout: &out})
	defer watch.Kill()
	var lines []string
	lab.Eventually(a.t, fmt.Sprintf("watch on %s comes to index %d", a.name(), upTo), 30*time.Second*slowness, func() error {
		lines = out.lines()
		if !watch.Running() {
			return fmt.Errorf("it ended: %s", watch.Log())
		}
		for i, line := range lines {
			e, err := parseEvent(line)
			if err != nil {
				return err
			}
			if e.Index >= upTo {
				lines = lines[:i+1]
				return nil
			}
		}
		return fmt.Errorf("%d lines so far", len(lines))
	})
	return lines
}
