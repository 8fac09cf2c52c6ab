package programs

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestFailingCommandIsAFindingUntilItIsDropped(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	a.Must("queue", "subscribe", testQueue)
	a.Must("queue", "subscribe", testQueue)
	bad := a.Must("propose", "bad")
	good := a.Must("propose", "good")
	worker := work(a, `value=$(cat); [ "$value" = good ] && echo "$value at $EDGERAFT_INDEX"`)
	stuck := a.AwaitFinding("subscription_stuck", testQueue)
	if drop := "edgeraft queue drop " + testQueue + " " + bad; !strings.Contains(stuck.Detail, drop) || strings.Contains(worker.Log(), "good at") {
		t.Fatalf("the finding is %+v, and the worker says %s", stuck, worker.Log())
	}
	backup := a.Path("backup")
	a.Must("backup", backup)
	a.Fails([]string{"restore", backup}, harness.ExitUsage, "The subscription "+testQueue+" loses its undelivered commands (2)")

	a.Must("queue", "drop", testQueue, bad)
	awaitOutput(t, worker, "good at "+good)
	awaitQueue(a, api.Queue{})
	if err := harness.Lacking(a.Must("queue", "list"), "yes"); err != nil {
		t.Error(err)
	}

	worker.Kill()
	a.Must("queue", "unsubscribe", testQueue)
	a.Must("queue", "subscribe", "newer")
	said := a.Must("restore", "--yes", backup)
	if err := errors.Join(harness.Lacking(said, "newer has ended"), harness.Lacking(said, testQueue+" goes on with the commands of the backup (2)")); err != nil {
		t.Error(err)
	}
	a.Must("propose", "later")
	awaitQueue(a, api.Queue{Waiting: 3})

	work(a, keepJob, "--ttl", "1m")
	awaitQueue(a, api.Queue{Waiting: 2, Running: 1})
	if err := harness.Lacking(a.Must("queue", "unsubscribe", testQueue), "edgeraft queue drop "+testQueue+" all"); err != nil {
		t.Error(err)
	}
	if dropped := a.Must("queue", "drop", testQueue, "all"); dropped != "3" {
		t.Errorf("%s of 3 commands were dropped", dropped)
	}
}

// fillSubscription proposes until testQueue has no room for a further command of 60,000 bytes.
func fillSubscription(a *harness.Agent) (large string) {
	a.Must("queue", "subscribe", testQueue)
	large = strings.Repeat("x", 60_000)
	_, err := a.CLI(strings.Repeat(large+"\n", 200), "propose", "--lines", "--timeout", "5s")
	if err == nil || !strings.Contains(err.Error(), "the subscription "+testQueue+" is full") {
		a.T.Fatalf("200 large commands have ended with %v", err)
	}
	return large
}

func TestBridgeReportsARefusedCommand(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	a := b.start()
	large := fillSubscription(a)
	a.AwaitFinding("queue_full", "subscription "+testQueue)
	if err := harness.Lacking(b.ask("propose", large, "1"), api.CodeQueueFull); err != nil {
		t.Error(err)
	}
	a.AwaitFinding("bridge_refused", testQueue)
	if refused := bridgeStatus(a).Refused; refused[api.CodeQueueFull] != 1 {
		t.Errorf("the bridge has counted %v", refused)
	}
	a.Must("queue", "drop", testQueue, "waiting")
	b.ask("propose", "open", "2")
	awaitQueue(a, api.Queue{Waiting: 1})
}

// watchUntil returns the events that `watch --json` prints up to a command.
func watchUntil(a *harness.Agent, last string, flags ...string) (events []api.Event) {
	a.T.Helper()
	var out harness.Collector
	watch := lab.Start(a.T, lab.Command{Name: "watch", Args: a.CommandLine(append([]string{"watch", "--json"}, flags...)...), Env: a.Env, Stdout: &out})
	defer watch.Kill()
	lab.Eventually(a.T, "the watch shows "+last, time.Minute*harness.Slowness, func() error {
		if !watch.Running() {
			a.T.Fatalf("the watch %q has ended: %s", flags, watch.Log())
		}
		return harness.Lacking(strings.Join(out.Lines(), ""), `"value":"`+last+`"`)
	})
	for _, line := range out.Lines() {
		e, err := harness.ParseEvent(line)
		if err != nil {
			a.T.Fatal(err)
		}
		events = append(events, e)
	}
	return events
}

func TestWatchResumesAfterJobsAndARestart(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t, smallLog)
	a.StartAlone()
	a.Must("init")
	a.Must("put", "door/front", "open")
	sendsLines(a, numbers(1, 3), "propose")
	seen := watchUntil(a, "3", "--from", "oldest")
	sendsLines(a, strings.Repeat(strings.Repeat("x", 30_000)+"\n", 40), "queue", "put", testQueue)
	a.AwaitSnapshotAfter(seen[0].Index)
	a.Proc.Terminate(time.Minute)
	a.StartAlone()
	a.AwaitCLI("put", "door/front", "shut")

	if got := watchUntil(a, "shut", "--from", seen[2].Position); len(got) != 2 || *got[0].Value != "3" {
		t.Errorf("after the second command of the batch, the watch shows %+v", got)
	}
	watchUntil(a, "shut", "--from", seen[0].Position, "door/")
	watchUntil(a, "3", "--commands", "--from", "1")
	a.Expect(harness.ExitUsage, "oldest", "watch", "--from", "0")

	a.Expect(harness.ExitNo, "--commands", "watch", "--from", "1")
	lab.Eventually(t, "the history has the watch", time.Minute, func() error {
		return harness.Lacking(a.Must("history"), "has missed commands or changes")
	})
	if count := a.MustStatus().WatchesOutrun; count != 1 {
		t.Errorf("%d watches were outrun", count)
	}
}

func TestPutLinesLoadsAList(t *testing.T) {
	t.Parallel()
	from, to := harness.LoneAgent(t), harness.LoneAgent(t)
	var input strings.Builder
	input.WriteString("\ufeff" + `{"key":"html","value":"` + strings.Repeat("<", 60_000) + "\"}\n")
	for i := range 1500 {
		fmt.Fprintf(&input, `{"key":"k/%d","value":"line\n%[1]d"}`+"\r\n", i)
	}
	input.WriteString(`{"key":"empty","value":""}` + "\n" + `{"key":"raw","value_base64":"/wA=","expires_in_ms":3600000}` + "\n")
	sendsLines(from, input.String(), "put")
	listOf := func(a *harness.Agent) (items []api.KeyValue, lines string) {
		var list api.List
		err := json.Unmarshal([]byte(a.Must("list", "--json")), &list)
		var text strings.Builder
		for _, item := range list.Items {
			err = errors.Join(err, json.NewEncoder(&text).Encode(item))
		}
		if err != nil {
			t.Fatal(err)
		}
		return list.Items, text.String()
	}
	want, lines := listOf(from)
	sendsLines(to, lines, "put")
	got, _ := listOf(to)
	if len(got) != 1503 || len(want) != len(got) {
		t.Fatalf("%d keys have become %d", len(want), len(got))
	}
	for i, item := range got {
		value, _ := item.Data()
		wanted, _ := want[i].Data()
		if item.Key != want[i].Key || string(value) != string(wanted) || (item.ExpiresInMS > 0) != (item.Key == "raw") {
			t.Fatalf("%+v has become %+v", want[i], item)
		}
	}

	for _, bad := range []string{`{"key":"b"}`, `{"key":"","value":"v"}`, `{"key":"b","value":"v","ttl":"1s"}`, `{"key":"b","value":5}`,
		`{"key":"b","value":"v","expires_in_ms":0}`, "\xff\xfe{\x00", "b\tv"} {
		_, err := to.CLI(`{"key":"a","value":"1"}`+"\n"+bad+"\n"+`{"key":"c","value":"1"}`+"\n", "put", "--lines")
		if err == nil || !strings.Contains(err.Error(), "line 2") || !strings.Contains(err.Error(), "1 line is committed") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	to.Expect(harness.ExitNo, "", "get", "c")
}
