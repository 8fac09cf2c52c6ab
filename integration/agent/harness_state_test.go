package agent

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
)

// fillState puts n values of 60,000 bytes, up to 8 at a time.
func fillState(t *testing.T, a *harness.Agent, n int) {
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
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*harness.Slowness)
			defer cancel()
			own := append(fmt.Appendf(nil, "%04d", i), value...)
			for !t.Failed() {
				_, err := a.Client.Put(ctx, fmt.Sprintf("big/%04d", i), own, client.PutOptions{})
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
func stateOf(t *testing.T, a *harness.Agent) (state string, err error) {
	t.Helper()
	err = harness.UntilDecided(t, func() (err error) {
		state, err = listState(t.Context(), a)
		return err
	})
	return state, err
}

func listState(ctx context.Context, a *harness.Agent) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute*harness.Slowness)
	defer cancel()
	var out strings.Builder
	for after := ""; ; {
		page, err := a.Client.List(ctx, "", client.ListOptions{After: after})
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

// change damages the database with a function on its bytes.
func change(f func([]byte) []byte) func(*testing.T, string, string) {
	return func(t *testing.T, database, _ string) {
		b, err := os.ReadFile(database)
		if err != nil {
			t.Fatal(err)
		}
		spoilt := f(b)
		if bytes.Equal(spoilt, b) {
			t.Fatal("nothing was spoilt")
		}
		if err := os.WriteFile(database, spoilt, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// setupFiles returns the files of a device that only commands change.
func setupFiles(a *harness.Agent) (text string) {
	paths, _ := filepath.Glob(a.Path("*"))
	for _, path := range append(paths, a.Path("data/trust"), a.Path("data/joining"), a.Path("data/renamed")) {
		content, _ := os.ReadFile(path) // of a folder or a socket, only the name counts
		text += fmt.Sprintf("%s: %q\n", path, content)
	}
	return text
}
