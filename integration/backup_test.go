package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// exitCodeOf returns the exit code of a command.
func exitCodeOf(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// untilDecided repeats a call while the cluster cannot decide in time, is overloaded, or still has an
// earlier restore staged. A busy machine causes all three. Any other answer is returned. The call
// must be safe to repeat.
func untilDecided(t *testing.T, call func() error) error {
	t.Helper()
	var decided error
	lab.Eventually(t, "the cluster decides", 3*time.Minute*slowness, func() error {
		err := call()
		for _, code := range []string{api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeConflict, api.CodeTooMany, api.CodeLogFull} {
			// The command line prints the code at the end of its message.
			if err != nil && strings.HasSuffix(strings.TrimSpace(err.Error()), "("+code+")") {
				return err
			}
		}
		decided = err
		return nil
	})
	return decided
}

// mustDecide is must for a command that is safe to repeat.
func (a *agent) mustDecide(t *testing.T, args ...string) (out string) {
	t.Helper()
	err := untilDecided(t, func() (err error) {
		out, err = a.cli("", args...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// fillState puts n values of 60,000 bytes, up to 8 at a time.
func fillState(t *testing.T, a *agent, n int) {
	t.Helper()
	random := rand.NewChaCha8([32]byte{7})
	value := make([]byte, 60_000)
	random.Read(value)
	slots := make(chan struct{}, 8)
	var all sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*slowness)
			defer cancel()
			own := append(fmt.Appendf(nil, "%04d", i), value...)
			for !t.Failed() {
				_, err := a.client.Put(ctx, fmt.Sprintf("big/%04d", i), own, client.PutOptions{})
				if err == nil {
					return
				}
				if ctx.Err() != nil {
					t.Errorf("put %d: %v", i, err)
					return
				}
				time.Sleep(50 * time.Millisecond) // repeating at once would starve an overloaded cluster
			}
		})
	}
	all.Wait()
}

// stateOf lists every key of a device with its index, the size of its value and the first bytes. It
// is a linearizable read.
func stateOf(t *testing.T, a *agent) (state string, err error) {
	t.Helper()
	err = untilDecided(t, func() (err error) {
		state, err = listState(t.Context(), a)
		return err
	})
	return state, err
}

func listState(ctx context.Context, a *agent) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute*slowness)
	defer cancel()
	var out strings.Builder
	for after := ""; ; {
		page, err := a.client.List(ctx, "", client.ListOptions{After: after})
		if err != nil {
			return "", err
		}
		for _, kv := range page.Items {
			data, err := kv.Data()
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&out, "%s@%d %d bytes %x\n", kv.Key, kv.Index, len(data), data[:min(len(data), 8)])
		}
		if after = page.Next; after == "" {
			return out.String(), nil
		}
	}
}

// A state of the largest allowed size is saved and restored. All devices have it at the same index.
// It can also be restored into another cluster. A damaged backup changes nothing.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := &cluster{t: t, net: net, agents: []*agent{newAgent(t, net, 1), newAgent(t, net, 2), newAgent(t, net, 3)}}
	c.form()
	one, two, three := c.agents[0], c.agents[1], c.agents[2]
	const values = 275 // of 60 KB: nearly 16 MiB
	fillState(t, one, values)
	one.mustDecide(t, "put", "--ttl", "2h", "mortal", "soon")
	one.mustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5")
	file := filepath.Join(t.TempDir(), "state.backup")
	began := time.Now()
	t.Log(two.mustDecide(t, "backup", file))
	info, err := os.Stat(file)
	if err != nil || info.Size() < 16_000_000 || info.Mode().Perm() != 0o600 {
		t.Fatalf("%v, %v", info, err)
	}
	t.Logf("saved %d bytes in %v", info.Size(), time.Since(began))
	if _, err := two.cli("", "backup", file); exitCodeOf(err) != 1 || !strings.Contains(err.Error(), "--overwrite") {
		t.Errorf("a second backup into the same file: %v", err)
	}
	two.mustDecide(t, "backup", "--overwrite", file)
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), ".*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	three.mustDecide(t, "put", "big/0003", "changed")
	three.mustDecide(t, "delete", "--idempotency-key", "gone", "big/0004")
	three.mustDecide(t, "put", "new", "later")
	checkRefusals(t, three, file)

	began = time.Now()
	var restored api.Restored
	if err := json.Unmarshal([]byte(three.mustDecide(t, "restore", "--yes", "--json", file)), &restored); err != nil || restored.Keys != values+2 {
		t.Fatalf("%+v, %v", restored, err)
	}
	t.Logf("restored in %v", time.Since(began))
	want, err := stateOf(t, three)
	if err != nil || strings.Count(want, "\n") != values+2 || strings.Contains(want, "new@") || strings.Count(want, fmt.Sprintf("@%d ", restored.Index)) != values+2 {
		t.Fatalf("%d keys are not all of index %d: %.300s, %v", strings.Count(want, "\n"), restored.Index, want, err)
	}
	for _, a := range c.agents {
		if got, err := stateOf(t, a); err != nil || got != want {
			t.Errorf("%s has another state than device-3: %v", a.name(), err)
		}
	}
	if out := one.mustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5"); out == "" {
		t.Error("no answer")
	}
	if got, err := stateOf(t, one); err != nil || got != want {
		t.Errorf("a repeated change was made once more: %v", err)
	}
	one.proc.Terminate(30 * time.Second * slowness)
	one.start() // from its own disk
	if got, err := stateOf(t, one); err != nil || got != want {
		t.Errorf("after a restart device-1 has another state: %v", err)
	}
	restoreElsewhere(t, newAgent(t, net, 4), file, values+2)
}

// checkRefusals checks that damaged and foreign files are refused.
func checkRefusals(t *testing.T, a *agent, file string) {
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
		if _, err := a.cli("", "restore", "--yes", bad); exitCodeOf(err) != 1 {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := a.cli("", "restore", "--check", bad); exitCodeOf(err) != 1 {
			t.Errorf("%s: check says %v", name, err)
		}
	}
	// The client does not check the file, so the agent has to.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute*slowness)
	defer cancel()
	for name, data := range map[string][]byte{
		"flipped": flipped, "two in one": append(bytes.Clone(good), good...), "a newer format": bytes.Replace(good, []byte("backup 1\n"), []byte("backup 2\n"), 1),
	} {
		var answer *client.Error
		err := untilDecided(t, func() error {
			_, err := a.client.Restore(ctx, bytes.NewReader(data), int64(len(data)))
			return err
		})
		if !errors.As(err, &answer) || answer.Status != 400 {
			t.Errorf("the agent took one that is %s: %v", name, err)
		}
	}
	if _, err := a.cli("", "restore", file); exitCodeOf(err) != 2 {
		t.Errorf("without a terminal and --yes: %v", err)
	}
	a.mustDecide(t, "restore", "--check", file)
	if after, err := stateOf(t, a); err != nil || after != before {
		t.Errorf("something changed: %v", err)
	}
}

// restoreElsewhere founds another cluster on a device and restores the backup there.
func restoreElsewhere(t *testing.T, a *agent, file string, keys int) {
	t.Helper()
	a.env = append(a.env, "EDGERAFT_CLUSTER=elsewhere")
	a.start()
	if _, err := a.cli("", "restore", file); exitCodeOf(err) != 1 || !strings.Contains(err.Error(), "edgeraft init") {
		t.Errorf("without a cluster: %v", err)
	}
	a.must("init")
	a.mustDecide(t, "restore", file) // the new cluster is empty, so the command asks no question
	if got, err := stateOf(t, a); err != nil || strings.Count(got, "\n") != keys {
		t.Errorf("%d keys in the new cluster, %v", strings.Count(got, "\n"), err)
	}
	a.mustDecide(t, "put", "--idempotency-key", "order-4711", "paid", "5")
	var paid struct{ Index uint64 }
	if err := json.Unmarshal([]byte(a.mustDecide(t, "get", "--json", "paid")), &paid); err != nil {
		t.Fatal(err)
	}
	st, err := a.status()
	if err != nil || paid.Index >= st.Node.Applied {
		t.Errorf("a payment of the other cluster was repeated: at %d of %d, %v", paid.Index, st.Node.Applied, err)
	}
}
