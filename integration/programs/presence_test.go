package programs

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// beyondTTL is longer than the default TTL of a session.
const beyondTTL = 12 * time.Second

// kindsOfEvents returns what has happened to a key so far, such as "put expire".
func kindsOfEvents(a *harness.Agent, key string) string {
	a.T.Helper()
	a.AwaitCLI("put", "mark", "")
	mark, err := a.Propose("mark")
	if err != nil {
		a.T.Fatal(err)
	}
	var kinds []string
	for _, line := range a.History(mark.Index) {
		if e, _ := harness.ParseEvent(line); e.Key == key { // history has checked the line
			kinds = append(kinds, e.Kind)
		}
	}
	return strings.Join(kinds, " ")
}

// staysIdle checks that the log does not grow for more than a TTL. An election writes, so it starts the time anew.
func staysIdle(a *harness.Agent) {
	a.T.Helper()
	lab.Eventually(a.T, "a TTL passes in one term", 2*time.Minute, func() error {
		a.AwaitCLI("put", "mark", "")
		before := a.MustStatus().Node
		harness.Pause(a.T.Context(), beyondTTL)
		after := a.MustStatus().Node
		if after.Term != before.Term {
			return errors.New("there was an election")
		}
		if after.Last != before.Last {
			a.T.Errorf("the idle log grew from %d to %d:\n%s", before.Last, after.Last, a.AwaitCLI("log", "dump"))
		}
		return nil
	})
}

func TestPresenceOutlastsOutages(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	observer, attic := c.Agents[0], c.Agents[1]
	attic.Run("present", "alive/attic", "yes")
	observer.AwaitCLI("get", "alive/attic")
	work(attic, "true")
	putFragile(observer, "bed 1")
	awaitQueue(observer, api.Queue{})
	for _, a := range c.Agents {
		st := a.MustStatus()
		shown := a.Must("locks", "--json")
		if len(st.Locks)+len(st.Services) > 0 || strings.Contains(shown, "~") {
			t.Errorf("%s shows a session: %+v, %+v, %s", a, st.Locks, st.Services, shown)
		}
	}

	staysIdle(observer)

	attic.Proc.Terminate(time.Minute)
	attic.Start()
	// The new agent writes entries that fence its predecessor, so only the key is judged for this time.
	harness.Pause(t.Context(), beyondTTL)

	c.Net.Isolate(1, 2, 3)
	harness.AwaitNoLeader(t, c.Agents...)
	harness.Pause(t.Context(), beyondTTL)
	c.Net.Heal()
	c.AwaitLeader(c.Agents)
	staysIdle(observer)
	if got := kindsOfEvents(observer, "alive/attic"); got != "put" {
		t.Errorf("the events of the key are %q, want one put", got)
	}
}

func TestPresenceEndsAndReturns(t *testing.T) {
	t.Parallel()
	const key = "alive/attic"
	c := harness.ReleasedCluster(t, "")
	attic := c.AwaitLeader(c.Agents)
	observer := c.Others(attic)[0]
	present := attic.Run("present", key, "yes")
	expiresAfter := func(fault func()) {
		t.Helper()
		attic.AwaitCLI("get", key)
		from := observer.MustStatus().Node.Applied + 1
		fault()
		if _, err := awaitExpiry(observer, key, from); err != nil {
			t.Fatal(err)
		}
		lacksKey(observer, key)
	}
	expiresAfter(func() { c.Net.Isolate(attic.Number) })
	c.Net.Heal()
	observer.AwaitCLI("get", key)
	observer.Must("delete", key)
	expiresAfter(present.Kill)
	if got, want := kindsOfEvents(observer, key), "put expire put delete put expire"; got != want {
		t.Errorf("the events of the key are %q, want %q", got, want)
	}
}

func TestFencedWrites(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	holder, writer := c.Agents[0], c.Agents[1]
	acquire := func() uint64 {
		held, err := holder.Client.AcquireLock(t.Context(), "pump", client.AcquireOptions{TTL: 5 * time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		return held.Token
	}
	token := acquire()
	fenced := func(command string, args ...string) []string {
		return append([]string{command, "--lock", "pump", "--token", fmt.Sprint(token)}, args...)
	}
	transact := func(value string) error {
		put := []api.Operation{{Op: "put", Key: "valve", Bytes: api.BytesOf([]byte(value))}}
		_, err := writer.Client.WithFence(client.Fence{Lock: "pump", Token: token}).Txn(t.Context(), api.Txn{Then: put, Else: put})
		return err
	}
	writer.AwaitCLI(fenced("put", "valve", "new")...)
	writer.Must(fenced("delete", "valve")...)
	lacksKey(writer, "valve")
	writer.Must(fenced("put", "--ephemeral", "pumping", "yes")...)
	answersWith(holder, "get pumping", "yes")
	if err := transact("open"); err != nil {
		t.Fatal(err)
	}

	if err := holder.Client.ReleaseLock(t.Context(), "pump", token); err != nil {
		t.Fatal(err)
	}
	lacksKey(writer, "pumping")
	allRefused := func() {
		t.Helper()
		writer.Fails(fenced("put", "valve", "late"), 1, api.CodeLockLost)
		writer.Fails(fenced("delete", "valve"), 1, api.CodeLockLost)
		if err := transact("late"); client.Code(err) != api.CodeLockLost {
			t.Errorf("a late transaction: %v", err)
		}
		answersWith(holder, "get valve", "open")
	}
	allRefused()
	acquire()
	allRefused()
}

func TestPresenceTakesOverAKeyThatWasMadeAnew(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	const script = "import edgeraft, signal\nwith edgeraft.connect().present('python', 'idle'): signal.pause()"
	lab.Start(t, lab.Command{Name: "python", Args: []string{"python3", "-Bc", script}, Env: append([]string{"PYTHONPATH=../../python"}, a.Env...)})
	a.Run("present", "go", "idle")
	for _, key := range []string{"python", "go"} {
		a.AwaitCLI("get", key)
		anew := []api.Operation{{Op: "delete", Key: key}, {Op: "put", Key: key, Bytes: api.BytesOf([]byte("busy"))}}
		if _, err := a.Client.Txn(t.Context(), api.Txn{Then: anew}); err != nil {
			t.Fatal(err)
		}
		lab.Eventually(t, key+" is ephemeral again", time.Minute, func() error {
			got, err := a.Client.Get(t.Context(), key, client.GetOptions{})
			return errors.Join(err, harness.Lacking(fmt.Sprintf("%s %v", got.Value, got.Ephemeral), "busy true"))
		})
	}
}

func TestPresenceRemovesAKeyThatWasMadeAnew(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	a.Fails(strings.Fields("present here -- true"), 2, "runs no command")
	present := a.Run("present", "--ttl", "15m", "here", "idle")
	a.AwaitCLI("get", "here")
	a.Must("delete", "here")
	a.Must("put", "here", "busy")
	present.Terminate(time.Minute)
	lacksKey(a, "here")
}
