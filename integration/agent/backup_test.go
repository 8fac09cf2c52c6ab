package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A state of the largest allowed size is saved and restored. All devices have it at the same index.
// It can also be restored into another cluster. A damaged backup changes nothing.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := &harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)}}
	c.Form()
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]
	const values = 275 // of 60 KB: nearly 16 MiB
	fillState(t, one, values)
	one.MustDecide(t, "put", "--ttl", "2h", "mortal", "soon")
	one.MustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5")
	file := filepath.Join(t.TempDir(), "state.backup")
	began := time.Now()
	t.Log(two.MustDecide(t, "backup", file))
	info, err := os.Stat(file)
	if err != nil || info.Size() < 16_000_000 || info.Mode().Perm() != 0o600 {
		t.Fatalf("%v, %v", info, err)
	}
	t.Logf("saved %d bytes in %v", info.Size(), time.Since(began))
	if _, err := two.CLI("", "backup", file); harness.ExitCodeOf(err) != 1 || !strings.Contains(err.Error(), "--overwrite") {
		t.Errorf("a second backup into the same file: %v", err)
	}
	two.MustDecide(t, "backup", "--overwrite", file)
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), ".*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	three.MustDecide(t, "put", "big/0003", "changed")
	three.MustDecide(t, "delete", "--idempotency-key", "gone", "big/0004")
	three.MustDecide(t, "put", "new", "later")
	checkRefusals(t, three, file)

	began = time.Now()
	var restored api.Restored
	if err := json.Unmarshal([]byte(three.MustDecide(t, "restore", "--yes", "--json", file)), &restored); err != nil || restored.Keys != values+2 {
		t.Fatalf("%+v, %v", restored, err)
	}
	t.Logf("restored in %v", time.Since(began))
	want, err := stateOf(t, three)
	if err != nil || strings.Count(want, "\n") != values+2 || strings.Contains(want, "new@") || strings.Count(want, fmt.Sprintf("@%d ", restored.Index)) != values+2 {
		t.Fatalf("%d keys are not all of index %d: %.300s, %v", strings.Count(want, "\n"), restored.Index, want, err)
	}
	for _, a := range c.Agents {
		if got, err := stateOf(t, a); err != nil || got != want {
			t.Errorf("%s has another state than device-3: %v", a.Name(), err)
		}
	}
	if out := one.MustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5"); out == "" {
		t.Error("no answer")
	}
	if got, err := stateOf(t, one); err != nil || got != want {
		t.Errorf("a repeated change was made once more: %v", err)
	}
	one.Proc.Terminate(30 * time.Second * harness.Slowness)
	one.Start() // from its own disk
	if got, err := stateOf(t, one); err != nil || got != want {
		t.Errorf("after a restart device-1 has another state: %v", err)
	}
	saved, _ := filepath.Glob(three.Path("data/before-restore/*"))
	if len(saved) == 0 {
		t.Fatal("the restore has saved no state")
	}
	three.MustDecide(t, "restore", "--yes", saved[0])
	if got := one.MustDecide(t, "get", "new"); !strings.Contains(got, "later") {
		t.Errorf("after the undo the newest key has %q", got)
	}
	restoreElsewhere(t, harness.NewAgent(t, net, 4), file, values+2)
}

// checkRefusals checks that damaged and foreign files are refused.
func checkRefusals(t *testing.T, a *harness.Agent, file string) {
	t.Helper()
	before, err := stateOf(t, a)
	if err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(good)
	flipped[len(good)-40] ^= 4
	for name, data := range map[string][]byte{
		"cut": good[:len(good)-1], "flipped": flipped, "other": []byte("#!/bin/sh\n"), "empty": nil,
		"two in one": append(bytes.Clone(good), good...), "a newer format": bytes.Replace(good, []byte("backup 1\n"), []byte("backup 2\n"), 1),
	} {
		bad := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(bad, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := a.CLI("", "restore", "--yes", bad); harness.ExitCodeOf(err) != 1 {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := a.CLI("", "restore", "--check", bad); harness.ExitCodeOf(err) != 1 {
			t.Errorf("%s: check says %v", name, err)
		}
	}
	// The client does not check the file, so the agent has to.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute*harness.Slowness)
	defer cancel()
	for name, data := range map[string][]byte{
		"flipped": flipped, "two in one": append(bytes.Clone(good), good...), "a newer format": bytes.Replace(good, []byte("backup 1\n"), []byte("backup 2\n"), 1),
	} {
		var answer *client.Error
		err := harness.UntilDecided(t, func() error {
			_, err := a.Client.Restore(ctx, bytes.NewReader(data), int64(len(data)))
			return err
		})
		if !errors.As(err, &answer) || answer.Status != 400 {
			t.Errorf("the agent took one that is %s: %v", name, err)
		}
	}
	if _, err := a.CLI("", "restore", file); harness.ExitCodeOf(err) != 2 {
		t.Errorf("without a terminal and --yes: %v", err)
	}
	a.MustDecide(t, "restore", "--check", file)
	if after, err := stateOf(t, a); err != nil || after != before {
		t.Errorf("something changed: %v", err)
	}
}

// restoreElsewhere founds another cluster on a device and restores the backup there.
func restoreElsewhere(t *testing.T, a *harness.Agent, file string, keys int) {
	t.Helper()
	a.Env = append(a.Env, "EDGERAFT_CLUSTER=elsewhere")
	a.Start()
	if _, err := a.CLI("", "restore", file); harness.ExitCodeOf(err) != 1 || !strings.Contains(err.Error(), "edgeraft init") {
		t.Errorf("without a cluster: %v", err)
	}
	a.Must("init")
	a.MustDecide(t, "restore", file) // the new cluster is empty, so the command asks no question
	if got, err := stateOf(t, a); err != nil || strings.Count(got, "\n") != keys {
		t.Errorf("%d keys in the new cluster, %v", strings.Count(got, "\n"), err)
	}
	a.MustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5")
	var paid struct{ Index uint64 }
	if err := json.Unmarshal([]byte(a.MustDecide(t, "get", "--json", "paid")), &paid); err != nil {
		t.Fatal(err)
	}
	st, err := a.Status()
	if err != nil || paid.Index >= st.Node.Applied {
		t.Errorf("a payment of the other cluster was repeated: at %d of %d, %v", paid.Index, st.Node.Applied, err)
	}
}
