package agent

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// twins writes two keys in one transaction, repeatedly and on alternating devices.
func twins(ctx context.Context, agents []*harness.Agent) {
	for n := 0; ctx.Err() == nil; n++ {
		value := fmt.Sprint(n)
		one, cancel := context.WithTimeout(ctx, 2*time.Second*harness.Slowness)
		_, _ = agents[n%len(agents)].Client.Txn(one, api.Txn{Then: []api.Operation{
			{Op: "put", Key: "left", Bytes: api.BytesOf([]byte(value))}, {Op: "put", Key: "right", Bytes: api.BytesOf([]byte(value))},
		}})
		cancel()
	}
}

// stateIn reads a backup as a restoring device does.
func stateIn(file string) (*kv.Store, uint64, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	r, err := backup.NewReader(f)
	if err != nil {
		return nil, 0, err
	}
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, 0, err
	}
	store := kv.New(kv.Options{})
	return store, r.Header.Index, envelope.New(lock.New(store)).Restore(data)
}

// A client takes backups under load while the leader is killed. Each backup is complete and belongs
// to one index, or the command fails and leaves no file.
func TestBackupWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)}}
	c.Form()
	fillState(t, c.Agents[0], 30)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var load sync.WaitGroup
	load.Go(func() { twins(ctx, c.Agents) })
	whole, broken, last := 0, 0, uint64(0)
	for round := range 3 {
		leader := c.AwaitLeader(c.Agents)
		killed := make(chan struct{})
		time.AfterFunc(time.Duration(20+40*round)*time.Millisecond, func() { leader.Proc.Kill(); close(killed) })
		for i := range 6 { // also on the leader, until it is killed
			a := c.Agents[i%3]
			file := filepath.Join(t.TempDir(), "state.backup")
			_, err := a.CLI("", "backup", "--timeout", "10s", file)
			if err != nil {
				broken++
				if names, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "*")); len(names) > 0 {
					t.Errorf("a backup failed (%v), and left %v", err, names)
				}
				continue
			}
			whole++
			store, index, err := stateIn(file)
			if err != nil {
				t.Fatalf("a backup that was said to be whole: %v", err)
			}
			left, leftAt, _ := store.Get("left")
			right, rightAt, _ := store.Get("right")
			if string(left) != string(right) || leftAt != rightAt || uint64(leftAt) > index || index < last {
				t.Errorf("a backup at index %d, after one at %d, is of no one moment: %q at %d, %q at %d", index, last, left, leftAt, right, rightAt)
			}
			last = index
		}
		<-killed
		leader.Start()
	}
	stop()
	load.Wait()
	t.Logf("%d backups whole, %d failed", whole, broken)
	if whole < 6 {
		t.Errorf("only %d of %d backups were taken", whole, whole+broken)
	}
}

// A device is killed during a restore into its new cluster. Afterwards the state is either
// unchanged or completely restored.
func TestARestoreIsKilled(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	source := harness.NewAgent(t, net, 4)
	source.Start()
	source.Must("init")
	const values = 100 // of 60 KB
	fillState(t, source, values)
	file := filepath.Join(t.TempDir(), "state.backup")
	source.Must("backup", file)
	source.Proc.Kill()
	brokenOff := 0
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1)
		a.Env = append(a.Env, fmt.Sprint("EDGERAFT_CLUSTER=apart-", i))
		a.Start()
		a.Must("init")
		ended := make(chan error, 1)
		go func() {
			_, err := a.CLI("", "restore", file)
			ended <- err
		}()
		lab.Eventually(t, "the restore is under way", 30*time.Second*harness.Slowness, func() error {
			if st, err := a.Status(); err != nil || st.Node.Last < uint64(20+30*i) {
				return fmt.Errorf("at %d: %w", st.Node.Last, err)
			}
			return nil
		})
		a.Proc.Kill()
		said := <-ended
		a.Start()
		harness.AwaitVoters(t, a)
		state, err := stateOf(t, a)
		if keys := strings.Count(state, "\n"); err != nil || keys != 0 && keys != values || said == nil && keys != values {
			t.Errorf("killed while its log had about %d entries: %d keys of %d, %v; the command said %v", 20+30*i, keys, values, err, said)
		}
		if said != nil {
			brokenOff++
		}
		if said != nil && harness.ExitCodeOf(said) != 3 {
			t.Errorf("the agent went away, and the command said %v", said)
		}
		a.Proc.Kill()
	}
	if brokenOff == 0 {
		t.Error("no restore was broken off")
	}
}

// Two survivors that do not hear each other are recovered. The result is two clusters, which stay
// separate and report each other. One command joins them.
func TestTwoSurvivorsRecoveredAtOnce(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	var agents []*harness.Agent
	for i := range 3 {
		agents = append(agents, harness.NewAgent(t, net, i+1))
	}
	harness.FormOf(t, agents...)
	agents[0].Must("put", "kept", "v")
	old := harness.ClusterIDOf(t, agents[0])
	for _, a := range agents {
		a.Proc.Kill()
	}
	for _, a := range agents[:2] {
		a.Start()
		lab.Eventually(t, "the device is recovered", 60*time.Second*harness.Slowness, func() error {
			_, err := a.CLI("", "recover", "--yes", "--cluster-id", old) // refused while it listens for the others
			return err
		})
		a.Proc.Terminate(30 * time.Second * harness.Slowness)
	}
	for _, a := range agents[:2] {
		a.Start()
	}
	harness.AwaitVoters(t, agents[0])
	harness.AwaitVoters(t, agents[1])
	one, two := harness.ClusterIDOf(t, agents[0]), harness.ClusterIDOf(t, agents[1])
	if one == two || one == old || two == old {
		t.Fatalf("the clusters are %s and %s, and were %s", one, two, old)
	}
	agents[0].Must("put", "whose", "one")
	agents[1].Must("put", "whose", "two")
	for _, a := range agents[:2] {
		if w := a.AwaitFinding("second_cluster"); !strings.Contains(w.Text, "second cluster") {
			t.Errorf("%s: %+v", a.Name(), w)
		}
	}
	agents[1].Must("join", "--as-new", "--yes")
	harness.AwaitVoters(t, agents[:2]...)
	if got := agents[1].Must("get", "whose"); got != "one" || harness.ClusterIDOf(t, agents[1]) != one {
		t.Errorf("whose is %q", got)
	}
}
