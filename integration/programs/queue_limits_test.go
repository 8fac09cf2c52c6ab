package programs

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// takeAll repeats a call until it is refused with a code, which must happen in the last eighth of the limit.
func takeAll(t *testing.T, limit int, code string, take func(name string) error) {
	t.Helper()
	for i := range limit {
		err := take(fmt.Sprint(i))
		if err == nil {
			continue
		}
		if i < limit-limit/8 || client.Code(err) != code {
			t.Fatalf("after %d of %d: %v", i, limit, err)
		}
		return
	}
	t.Fatalf("no refusal with %s", code)
}

func TestQueueLimitsAreFindings(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	takeAll(t, lock.MaxSessionsAt(lock.KnownLevel()), api.CodeTooMany, func(name string) error {
		_, err := a.Client.AcquireLock(t.Context(), "~"+name, client.AcquireOptions{TTL: 15 * time.Minute})
		return err
	})
	a.AwaitFinding("program_refused", "576 workers")
	a.Run("present", "here", "yes")
	a.AwaitCLI("get", "here")
	if found := fmt.Sprint(a.MustStatus().Findings); strings.Contains(found, "program_refused") {
		t.Errorf("the finding stays: %s", found)
	}

	takeAll(t, queue.MaxQueues+queue.MaxQueues/16, api.CodeQueueFull, func(name string) error {
		_, err := a.Client.PutJob(t.Context(), name, nil, client.JobOptions{})
		return err
	})
	a.AwaitFinding("program_refused", "256 queues")
	a.Must("queue", "put", testQueue, "bed 1")
}

func TestSessionsEndWithTheirGrant(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	a.StartAlone()
	a.Must("init")
	for _, name := range []string{"removed", "deleted", "kept"} {
		limited := grant(a, name, "--write "+name)
		session, err := limited.Client.AcquireLock(t.Context(), "~s", client.AcquireOptions{TTL: 15 * time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		limited.Must("put", "--lock", session.Name, "--token", fmt.Sprint(session.Token), "--ephemeral", name, "here")
		limited.Must("put", name+"/data", "stays")
	}
	awaitGone := func(key string) {
		lab.Eventually(t, "the end of the session", time.Minute*harness.Slowness, func() error {
			if _, err := a.Client.Get(t.Context(), key, client.GetOptions{}); client.Code(err) != api.CodeNotFound {
				return fmt.Errorf("the key %s is not gone: %v", key, err)
			}
			return nil
		})
		a.Must("get", key+"/data")
		a.Must("get", "kept")
	}
	a.Must("access", "remove", "removed")
	awaitGone("removed")

	a.Proc.Kill()
	if err := os.Remove(a.Path("access/deleted.toml")); err != nil {
		t.Fatal(err)
	}
	a.StartAlone()
	awaitGone("deleted")
}
