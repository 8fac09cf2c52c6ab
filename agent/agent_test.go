package agent_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// notes is a list of all commands.
type notes struct{ list []string }

func (n *notes) Apply(e raft.Entry) []byte {
	n.list = append(n.list, string(e.Data))
	return fmt.Append(nil, len(n.list))
}

func (n *notes) Snapshot() []byte {
	data, _ := json.Marshal(n.list) // texts always encode
	return data
}

func (n *notes) Restore(data []byte) error {
	n.list = nil
	return json.Unmarshal(data, &n.list)
}

// device is an agent that runs.
type device struct {
	*agent.Agent
	app  *notes
	stop func()
}

func start(t *testing.T, c agent.Config) *device {
	t.Helper()
	d := &device{app: &notes{}}
	c.App, c.Log = d.app, io.Discard
	var err error
	if d.Agent, err = agent.New(c); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	var stopped atomic.Bool
	d.stop = func() {
		if cancel(); !stopped.Swap(true) {
			if err := <-ended; err != nil {
				t.Errorf("Run ended with: %v", err)
			}
		}
	}
	t.Cleanup(d.stop)
	return d
}

func (d *device) propose(t *testing.T, command, want string) {
	t.Helper()
	if r, err := d.Propose(t.Context(), []byte(command)); err != nil || string(r.Data) != want {
		t.Fatalf("propose %q: %q, %v; want %s", command, r.Data, err, want)
	}
}

func (d *device) want(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	if err := d.Read(t.Context(), func() { got = slices.Clone(d.app.list) }); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the state is %q, %v; want %q", got, err, want)
	}
}

// addresses returns free UDP addresses of this machine.
func addresses(t testing.TB, n int) (all []string) {
	for range n {
		all = append(all, testenv.Address(t))
	}
	return all
}

// TestKnownMembers: three devices with the same Config found a cluster, without discovery and
// without a person.
func TestKnownMembers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	key, at := agent.NewKey(), addresses(t, 3)
	var devices []*device
	for i := range at {
		devices = append(devices, start(t, agent.Config{
			Dir: filepath.Join(testenv.ShortDir(t), "d"), Key: key, Devices: 3, Peers: at, Settings: map[string]string{"udp.listen": at[i]},
		}))
	}
	devices[0].propose(t, "one", "1")
	devices[1].propose(t, "two", "2")
	for _, d := range devices {
		d.want(t, "one", "two")
	}
}

func alone(t *testing.T, dir string) *device {
	return start(t, agent.Config{Dir: dir, Devices: 1, Settings: map[string]string{"udp.listen": "127.0.0.1:0", "discovery": "off"}})
}

// TestRestart: the state comes back from the log, and from a snapshot and the log.
func TestRestart(t *testing.T) {
	t.Parallel()
	dir := testenv.ShortDir(t)
	d := alone(t, dir)
	d.propose(t, "one", "1")
	d.stop()
	d = alone(t, dir)
	d.want(t, "one")
	if err := d.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	st, err := d.Status(t.Context())
	if err != nil || st.Storage.Snapshot == 0 {
		t.Fatalf("there is no snapshot: %v", err)
	}
	d.propose(t, "two", "2")
	d.stop()
	d = alone(t, dir)
	d.want(t, "one", "two")
}

// TestBackup: a backup has the program's state beside keys and values, and a restore replaces
// both.
func TestBackup(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	d := alone(t, testenv.ShortDir(t))
	d.propose(t, "one", "1")
	c := d.Client()
	defer c.Close()
	if _, err := c.Put(t.Context(), "door", []byte("open"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	body, size, err := c.Backup(t.Context(), client.BackupOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	backup, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	d.propose(t, "two", "2")
	if _, err := c.Restore(t.Context(), bytes.NewReader(backup), size); err != nil {
		t.Fatal(err)
	}
	d.want(t, "one")
	if got, err := c.Get(t.Context(), "door", client.GetOptions{}); err != nil || string(got.Value) != "open" {
		t.Errorf("the door is %q, %v", got.Value, err)
	}
}

// TestStartOver: a device leaves its cluster for another one. Its state is that of the other
// cluster, and it founds no cluster of its own again.
func TestStartOver(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	at := addresses(t, 2)
	var devices []*device
	for i := range at {
		devices = append(devices, start(t, agent.Config{
			Dir: testenv.ShortDir(t), Devices: 1, Peers: at, Settings: map[string]string{"udp.listen": at[i]},
		}))
	}
	devices[0].propose(t, "one", "1")
	devices[1].propose(t, "lost", "1")
	invitation, err := devices[0].Client().Invite(t.Context(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	st, err := devices[1].Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := devices[1].Client().StartOver(t.Context(), st.Cluster.ID, invitation.Key); err != nil {
		t.Fatal(err)
	}
	devices[1].want(t, "one")
	devices[1].propose(t, "two", "2")
	devices[0].want(t, "one", "two")
}

// TestConfig: an error names the setting.
func TestConfig(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		config agent.Config
		want   string
	}{
		{agent.Config{Dir: "d"}, "Config.App"},
		{agent.Config{App: &notes{}}, "Config.Dir"},
		{agent.Config{App: &notes{}, Dir: "d", Key: "secret"}, "key"},
		{agent.Config{App: &notes{}, Dir: "d", Devices: -1}, "Config.Devices"},
		{agent.Config{App: &notes{}, Dir: "d", Devices: 1000}, "bootstrap_expect"},
		{agent.Config{App: &notes{}, Dir: "d", Settings: map[string]string{"udp.port": "1"}}, `"udp.port"`},
		{agent.Config{App: &notes{}, Dir: "d", Settings: map[string]string{"timing.election": "soon"}}, "timing.election"},
	} {
		if _, err := agent.New(c.config); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %s", c.config, err, c.want)
		}
	}
}

// TestProposals: a repeated command takes effect once, and a proposal tells its index.
func TestProposals(t *testing.T) {
	t.Parallel()
	d := alone(t, testenv.ShortDir(t))
	for range 2 {
		if r, err := d.ProposeOnce(t.Context(), "a key", []byte("one")); err != nil || string(r.Data) != "1" {
			t.Fatalf("%q, %v", r.Data, err)
		}
	}
	var logged uint64
	r, err := d.ProposeLogged(t.Context(), []byte("two"), func(index uint64) { logged = index })
	if err != nil || logged != r.Index {
		t.Errorf("logged at %d and committed at %d: %v", logged, r.Index, err)
	}
	d.want(t, "one", "two")
}

// TestRun: the agent runs while the function runs. Run returns the error of the function, but not one
// that is a consequence of the end.
func TestRun(t *testing.T) {
	t.Parallel()
	var counts map[string]int
	app := agent.JSON(&counts, func(e raft.Entry) []byte {
		if counts == nil {
			counts = map[string]int{}
		}
		counts[string(e.Data)]++
		return fmt.Append(nil, counts[string(e.Data)])
	})
	config := agent.Config{App: app, Dir: testenv.ShortDir(t), Devices: 1, Settings: map[string]string{"udp.listen": "127.0.0.1:0", "discovery": "off"}, Log: io.Discard}
	failure := errors.New("no input")
	for _, want := range []string{"1", "2"} { // the second agent has the state of the first one
		err := agent.Run(t.Context(), config, func(ctx context.Context, a *agent.Agent) error {
			if r, err := a.Propose(ctx, []byte("door")); err != nil || string(r.Data) != want {
				t.Errorf("%q, %v; want %s", r.Data, err, want)
			}
			return failure
		})
		if !errors.Is(err, failure) {
			t.Errorf("Run returns %v", err)
		}
		counts = nil // as in a new process
	}
	ctx, stop := context.WithCancel(t.Context())
	err := agent.Run(ctx, config, func(ctx context.Context, a *agent.Agent) error {
		stop()
		<-ctx.Done()
		return ctx.Err()
	})
	if err != nil {
		t.Errorf("an orderly end returns %v", err)
	}
}

// TestJSON: a snapshot replaces the whole state.
func TestJSON(t *testing.T) {
	t.Parallel()
	state := map[string]int{"a": 1}
	app := agent.JSON(&state, nil)
	snapshot := app.Snapshot()
	state["b"] = 2
	if err := app.Restore(snapshot); err != nil || !maps.Equal(state, map[string]int{"a": 1}) {
		t.Errorf("%v, %v", state, err)
	}
	if err := app.Restore([]byte("{")); err == nil || len(state) != 1 {
		t.Errorf("a damaged snapshot changes the state to %v, %v", state, err)
	}
}

// TestOpenPage: a program opens the web page.
func TestOpenPage(t *testing.T) {
	t.Parallel()
	d := alone(t, testenv.ShortDir(t))
	page, err := d.OpenPage(t.Context(), testenv.Port(t))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/", page.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("the page answers %s", answer.Status)
	}
}
