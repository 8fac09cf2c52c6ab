package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// beyondTTL is longer than the default TTL of a session.
const beyondTTL = 12 * time.Second

func (a *agent) lacksKey(key string) {
	a.t.Helper()
	if _, err := a.client.Get(a.t.Context(), key, client.GetOptions{}); client.Code(err) != api.CodeNotFound {
		a.t.Errorf("get %s: %v, want %s", key, err, api.CodeNotFound)
	}
}

// kindsOfEvents returns what has happened to a key so far, such as "put expire".
func (a *agent) kindsOfEvents(key string) string {
	a.t.Helper()
	a.awaitCLI("put", "mark", "")
	mark, err := a.propose("mark")
	if err != nil {
		a.t.Fatal(err)
	}
	var kinds []string
	for _, line := range a.history(mark.Index) {
		if e, _ := parseEvent(line); e.Key == key { // history has checked the line
			kinds = append(kinds, e.Kind)
		}
	}
	return strings.Join(kinds, " ")
}

// staysIdle checks that the log does not grow for more than a TTL. An election writes, so it starts the time anew.
func (a *agent) staysIdle() {
	a.t.Helper()
	lab.Eventually(a.t, "a TTL passes in one term", 2*time.Minute, func() error {
		a.awaitCLI("put", "mark", "")
		before := a.mustStatus().Node
		pause(a.t.Context(), beyondTTL)
		after := a.mustStatus().Node
		if after.Term != before.Term {
			return errors.New("there was an election")
		}
		if after.Last != before.Last {
			a.t.Errorf("the idle log grew from %d to %d:\n%s", before.Last, after.Last, a.awaitCLI("log", "dump"))
		}
		return nil
	})
}

func TestPresenceOutlastsOutages(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	observer, attic := c.agents[0], c.agents[1]
	attic.run("present", "alive/attic", "yes")
	observer.awaitCLI("get", "alive/attic")
	attic.work("true")
	observer.putFragile("bed 1")
	observer.awaitQueue(api.Queue{})
	for _, a := range c.agents {
		st := a.mustStatus()
		shown := a.must("locks", "--json")
		if len(st.Locks)+len(st.Services) > 0 || strings.Contains(shown, "~") {
			t.Errorf("%s shows a session: %+v, %+v, %s", a, st.Locks, st.Services, shown)
		}
	}

	observer.staysIdle()

	attic.proc.Terminate(time.Minute)
	attic.start()
	// The new agent writes entries that fence its predecessor, so only the key is judged for this time.
	pause(t.Context(), beyondTTL)

	c.net.Isolate(1, 2, 3)
	awaitNoLeader(t, c.agents...)
	pause(t.Context(), beyondTTL)
	c.net.Heal()
	c.awaitLeader(c.agents)
	observer.staysIdle()
	if got := observer.kindsOfEvents("alive/attic"); got != "put" {
		t.Errorf("the events of the key are %q, want one put", got)
	}
}

func TestPresenceEndsAndReturns(t *testing.T) {
	t.Parallel()
	const key = "alive/attic"
	c := releasedCluster(t, "")
	attic := c.awaitLeader(c.agents)
	observer := c.others(attic)[0]
	present := attic.run("present", key, "yes")
	expiresAfter := func(fault func()) {
		t.Helper()
		attic.awaitCLI("get", key)
		from := observer.mustStatus().Node.Applied + 1
		fault()
		if _, err := observer.awaitExpiry(key, from); err != nil {
			t.Fatal(err)
		}
		observer.lacksKey(key)
	}
	expiresAfter(func() { c.net.Isolate(attic.i) })
	c.net.Heal()
	observer.awaitCLI("get", key)
	observer.must("delete", key)
	expiresAfter(present.Kill)
	if got, want := observer.kindsOfEvents(key), "put expire put delete put expire"; got != want {
		t.Errorf("the events of the key are %q, want %q", got, want)
	}
}

func TestFencedWrites(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	holder, writer := c.agents[0], c.agents[1]
	acquire := func() uint64 {
		held, err := holder.client.AcquireLock(t.Context(), "pump", client.AcquireOptions{TTL: 5 * time.Minute})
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
		_, err := writer.client.WithFence(client.Fence{Lock: "pump", Token: token}).Txn(t.Context(), api.Txn{Then: put, Else: put})
		return err
	}
	writer.awaitCLI(fenced("put", "valve", "new")...)
	writer.must(fenced("delete", "valve")...)
	writer.lacksKey("valve")
	writer.must(fenced("put", "--ephemeral", "pumping", "yes")...)
	holder.answersWith("get pumping", "yes")
	if err := transact("open"); err != nil {
		t.Fatal(err)
	}

	if err := holder.client.ReleaseLock(t.Context(), "pump", token); err != nil {
		t.Fatal(err)
	}
	writer.lacksKey("pumping")
	allRefused := func() {
		t.Helper()
		writer.fails(fenced("put", "valve", "late"), 1, api.CodeLockLost)
		writer.fails(fenced("delete", "valve"), 1, api.CodeLockLost)
		if err := transact("late"); client.Code(err) != api.CodeLockLost {
			t.Errorf("a late transaction: %v", err)
		}
		holder.answersWith("get valve", "open")
	}
	allRefused()
	acquire()
	allRefused()
}

func TestPresenceTakesOverAKeyThatWasMadeAnew(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	const script = "import edgeraft, signal\nwith edgeraft.connect().present('python', 'idle'): signal.pause()"
	lab.Start(t, lab.Command{Name: "python", Args: []string{"python3", "-Bc", script}, Env: append([]string{"PYTHONPATH=../python"}, a.env...)})
	a.run("present", "go", "idle")
	for _, key := range []string{"python", "go"} {
		a.awaitCLI("get", key)
		anew := []api.Operation{{Op: "delete", Key: key}, {Op: "put", Key: key, Bytes: api.BytesOf([]byte("busy"))}}
		if _, err := a.client.Txn(t.Context(), api.Txn{Then: anew}); err != nil {
			t.Fatal(err)
		}
		lab.Eventually(t, key+" is ephemeral again", time.Minute, func() error {
			got, err := a.client.Get(t.Context(), key, client.GetOptions{})
			return errors.Join(err, lacking(fmt.Sprintf("%s %v", got.Value, got.Ephemeral), "busy true"))
		})
	}
}

func TestPresenceRemovesAKeyThatWasMadeAnew(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.fails(strings.Fields("present here -- true"), 2, "runs no command")
	present := a.run("present", "--ttl", "15m", "here", "idle")
	a.awaitCLI("get", "here")
	a.must("delete", "here")
	a.must("put", "here", "busy")
	present.Terminate(time.Minute)
	a.lacksKey("here")
}
