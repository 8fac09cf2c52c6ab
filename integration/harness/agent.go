package harness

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

// Agent is one device: its directory, and its process while the agent runs. The directory outlives
// the process.
type Agent struct {
	T      testing.TB
	Net    *lab.Network
	Number int
	Dir    string
	// program is the command to run; nil: the program under test.
	program []string
	Release string // the binary of an earlier release, for the agent and all commands; "": none
	Env     []string
	Proc    *lab.Process
	Client  *client.Client
}

// NewAgent prepares device i. Only the name and the paths of its files are configured.
func NewAgent(t testing.TB, net *lab.Network, i int, settings ...string) *Agent {
	t.Helper()
	a := &Agent{T: t, Net: net, Number: i, Dir: t.TempDir()}
	config := filepath.Join(a.Dir, "edgeraft.toml")
	text := fmt.Sprintf("name = %q\ndata_dir = %q\n", a.Name(), filepath.Join(a.Dir, "data"))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(a.Dir, "s")
	a.Env = append([]string{
		"EDGERAFT_CONFIG=" + config,
		"EDGERAFT_SOCKET=" + socket,
		"EDGERAFT_KEY_FILE=" + filepath.Join(a.Dir, "cluster.key"),
		// The test compares the whole history.
		"EDGERAFT_LIMITS_WATCH_HISTORY_BYTES=33554432",
	}, settings...)
	a.Client = client.New(socket)
	t.Cleanup(a.Client.Close)
	register(a)
	return a
}

// registry has the agents of each network.
var registry = struct {
	mu sync.Mutex
	on map[*lab.Network][]*Agent
}{on: map[*lab.Network][]*Agent{}}

func register(a *Agent) {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	registry.on[a.Net] = append(registry.on[a.Net], a)
	a.T.Cleanup(func() {
		registry.mu.Lock()
		defer registry.mu.Unlock()
		delete(registry.on, a.Net)
	})
}

// AgentsOn returns all agents of a network, including stopped ones.
func AgentsOn(net *lab.Network) []*Agent {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	return slices.Clone(registry.on[net])
}

func (a *Agent) Name() string { return clustertest.Name(a.Number) }

// These methods implement clustertest.Device and clustertest.Console.

func (a *Agent) String() string                                        { return a.Name() }
func (a *Agent) AskStatus() (api.Status, error)                        { return a.Status() }
func (a *Agent) Edgeraft(stdin string, args ...string) (string, error) { return a.CLI(stdin, args...) }

// CommandLine returns a command of the version that is installed on this device.
func (a *Agent) CommandLine(args ...string) []string {
	if a.Release != "" {
		return append([]string{a.Release}, args...)
	}
	return slices.Concat(Program, args)
}

func (a *Agent) Start() {
	a.T.Helper()
	run := a.CommandLine()
	if a.program != nil {
		run = a.program
	}
	a.Proc = a.Net.Start(a.Number, lab.Command{Name: "the agent of " + a.Name(), Args: append(run[:len(run):len(run)], "run"), Env: a.Env})
	lab.Eventually(a.T, a.Name()+" answers", 10*time.Second*Slowness, func() error {
		_, err := a.Status()
		return err
	})
}

func (a *Agent) Status() (api.Status, error) {
	if a.Proc == nil || !a.Proc.Running() {
		return api.Status{}, fmt.Errorf("%s does not run", a.Name())
	}
	return clustertest.Status(a.Client, 5*time.Second*Slowness)
}

// AwaitFinding waits until the status has a finding with this code and all of the words.
func (a *Agent) AwaitFinding(code string, words ...string) (found api.Finding) {
	a.T.Helper()
	lab.Eventually(a.T, a.Name()+" finds "+code, 60*time.Second*Slowness, func() error {
		st, err := a.Status()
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

// AwaitLog waits until the agent has logged the words.
func (a *Agent) AwaitLog(words string) {
	a.T.Helper()
	lab.Eventually(a.T, a.Name()+" logs "+words, 30*time.Second*Slowness, func() error {
		if !strings.Contains(a.Proc.Log(), words) {
			return errors.New("it has not")
		}
		return nil
	})
}

// CLI runs one command of the command line and returns its standard output. The command has its own
// --timeout. The deadline here only ends a command that hangs.
func (a *Agent) CLI(stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute*Slowness)
	defer cancel()
	argv := a.CommandLine(args...)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "EDGERAFT_") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	cmd.Env = append(cmd.Env, a.Env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s on %s: %w: %s", strings.Join(args, " "), a.Name(), err, stderr.String())
	}
	return stdout.String(), nil
}

// Must is CLI for a command that has to succeed.
func (a *Agent) Must(args ...string) string {
	a.T.Helper()
	out, err := a.CLI("", args...)
	if err != nil {
		a.T.Fatal(err)
	}
	return strings.TrimSuffix(out, "\n")
}

// Propose commits a command with the command line.
func (a *Agent) Propose(command string) (api.Applied, error) {
	var applied api.Applied
	out, err := a.CLI("", "propose", "--json", command)
	if err == nil {
		err = json.Unmarshal([]byte(out), &applied)
	}
	return applied, err
}

// History returns the lines of `watch --from 1 --json` up to the event at an index.
func (a *Agent) History(upTo uint64) []string {
	a.T.Helper()
	var out Collector
	watch := lab.Start(a.T, lab.Command{Name: "watch on " + a.Name(), Args: append(Program, "watch", "--from", "1", "--json"),
		Env: a.Env, Stdout: &out})
	defer watch.Kill()
	var lines []string
	lab.Eventually(a.T, fmt.Sprintf("watch on %s comes to index %d", a.Name(), upTo), 30*time.Second*Slowness, func() error {
		lines = out.Lines()
		if !watch.Running() {
			return fmt.Errorf("it ended: %s", watch.Log())
		}
		for i, line := range lines {
			e, err := ParseEvent(line)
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

func (a *Agent) Path(name string) string { return filepath.Join(a.Dir, name) }

// AwaitSnapshotAfter returns the index of a newer snapshot.
func (a *Agent) AwaitSnapshotAfter(index uint64) (newer uint64) {
	a.T.Helper()
	lab.Eventually(a.T, fmt.Sprint("a snapshot after index ", index), time.Minute*Slowness, func() error {
		st, err := a.Status()
		newer = st.Storage.Snapshot
		if err == nil && newer <= index {
			return fmt.Errorf("there is none, and the log has %d bytes", st.Storage.LogBytes)
		}
		return err
	})
	return newer
}

func (a *Agent) MustStatus() api.Status {
	a.T.Helper()
	st, err := a.Status()
	if err != nil {
		a.T.Fatal(err)
	}
	return st
}
