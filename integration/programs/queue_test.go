package programs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueCommands(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]
	first := one.AwaitCLI("queue", "put", "--idempotency-key", "first", testQueue, "bed 1")
	second := putFragile(two, "bed 2")
	answersWith(three, "queue list", "water  2 ")
	answersWith(three, "queue list water waiting", "bed 1", "bed 2")
	worker := work(three, printJob)
	awaitOutput(t, worker, fmt.Sprintf("water %s 1 bed 1\nwater %s 1 bed 2\n", first, second))
	awaitQueue(one, api.Queue{})
	worker.Terminate(time.Minute)

	retried := one.Must("queue", "put", "--attempts", "2", testQueue, "bed 3")
	dropped := putFragile(one, "bed 4")
	worker = work(two, `test "$EDGERAFT_ATTEMPT" = 3 || exit 7; `+printJob)
	awaitQueue(one, api.Queue{Failed: 2})
	three.AwaitFinding("queue_failed", testQueue)
	answersWith(one, "queue list water failed", two.Name(), "exit code 7")
	answersWith(one, "queue drop water "+dropped, "1")
	one.Expect(1, "has no failed job", "queue", "retry", testQueue, dropped)
	answersWith(one, "queue retry water", "1")
	awaitOutput(t, worker, retried+" 3 bed 3")
	awaitQueue(three, api.Queue{})
	lab.Eventually(t, "the finding ends", time.Minute*harness.Slowness, func() error {
		if found := fmt.Sprint(three.MustStatus().Findings); strings.Contains(found, "queue_failed") {
			return fmt.Errorf("findings are %s", found)
		}
		return nil
	})
}

func TestQueueKeepsJobOfStoppedCommand(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	worker := work(a, keepJob)
	awaitOutput(t, worker, "working")
	worker.Terminate(time.Minute)
	answersWith(a, "queue list water waiting", "bed 1")

	a.Expect(1, "find the command", "queue", "work", testQueue, "--", a.Path("missing"))
	harness.WriteProgram(t, a.Path("broken"), "#!"+a.Path("missing")+"\n")
	a.Expect(1, "broken", "queue", "work", testQueue, "--", a.Path("broken"))
	answersWith(a, "queue list water waiting", "bed 1")

	work(a, keepJob, "--max-time", "1s")
	awaitQueue(a, api.Queue{Failed: 1})
	answersWith(a, "queue list water failed", "--max-time 1s")
}

// The first command ignores SIGTERM, and its child holds a file lock until it dies.
func TestQueueEndsCommandOfDeadWorker(t *testing.T) {
	t.Parallel()
	for name, strike := range map[string]func(*lab.Process){"SIGKILL": (*lab.Process).Kill, "SIGSTOP": (*lab.Process).Pause} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := harness.LoneAgent(t)
			a.Env = append(a.Env, "VALVE="+a.Path("valve"))
			id := a.Must("queue", "put", testQueue, "bed 1")
			first := work(a, `trap "" TERM; exec 9>"$VALVE"; flock 9; sleep 600 & echo working; wait`)
			awaitOutput(t, first, "working")
			second := work(a, `flock --nonblock "$VALVE" echo alone; `+printJob)
			strike(first)
			awaitOutput(t, second, id+" 2 bed 1")
			if err := harness.Lacking(second.Log(), "alone"); err != nil {
				t.Errorf("two commands had the job at once: %v", err)
			}
			awaitQueue(a, api.Queue{})
		})
	}
}

// One log entry changes up to 512 jobs.
func TestQueueRepeatsLargeRetryAndDrop(t *testing.T) {
	t.Parallel()
	const jobs = 520
	a := harness.LoneAgent(t)
	for range jobs {
		if _, err := a.Client.PutJob(t.Context(), testQueue, nil, client.JobOptions{Attempts: 1}); err != nil {
			t.Fatal(err)
		}
	}
	changesAll := func(changed api.JobCount, err error) {
		t.Helper()
		if err != nil || changed.Count != jobs {
			t.Fatalf("%d jobs changed, %v; want %d", changed.Count, err, jobs)
		}
	}
	failed := client.JobSelection{State: api.JobFailed}
	keyed := a.Client.WithKey(mustKey(t, a))
	for _, want := range []api.Queue{{Waiting: jobs}, {Failed: jobs}} {
		failAll(a)
		changesAll(keyed.RetryJobs(t.Context(), testQueue, failed))
		awaitQueue(a, want)
	}

	keyed = a.Client.WithKey(mustKey(t, a))
	changesAll(keyed.DropJobs(t.Context(), testQueue, failed))
	putFragile(a, "later")
	failAll(a)
	changesAll(keyed.DropJobs(t.Context(), testQueue, failed))
	awaitQueue(a, api.Queue{Failed: 1})
}

func TestQueueLeavesRoomWhenFull(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	value := strings.Repeat("v", 60<<10)
	for size := 0; ; size += len(value) {
		_, err := a.Client.PutJob(t.Context(), testQueue, []byte(value), client.JobOptions{})
		if client.Code(err) == api.CodeQueueFull {
			break
		}
		if err != nil || size > 8<<20 {
			t.Fatalf("a put after %d bytes: %v", size, err)
		}
	}
	a.Expect(1, "the queue water gets no more room", "queue", "put", testQueue, value)
	a.AwaitFinding("queue_full", testQueue)
	a.Must("put", "key", value)
	a.Must("lock", "pump", "--", "true")
	work(a, "true")
	a.AwaitCLI("queue", "put", testQueue, value)
}

func TestQueueAndPresenceUnderGrants(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	sender := grant(a, "sender", "--enqueue water")
	pump := grant(a, "pump", "--queue water")
	sensor := grant(a, "sensor", "--write alive/")
	empty := grant(a, "empty", "")

	id := putFragile(sender, "bed 1")
	sender.Expect(1, "--enqueue mail", "queue", "put", "mail", "hello")
	sender.Expect(1, "--queue water", "queue", "drop", testQueue, id)
	sender.Expect(1, "--queue", "queue", "work", testQueue, "--", "true")
	sensor.Expect(1, "--queue water", "queue", "work", testQueue, "--", "true")
	empty.Expect(1, "open a session", "queue", "work", testQueue, "--", "true")
	empty.Expect(1, "open a session", "present", "alive/attic", "yes")
	pump.Expect(1, "--write alive/attic", "present", "alive/attic", "yes")
	pump.Expect(1, "--propose", "watch", "--commands")
	if list := empty.Must("queue", "list"); strings.Contains(list, testQueue) {
		t.Errorf("an empty grant lists: %s", list)
	}

	awaitOutput(t, work(pump, printJob), id+" 1 bed 1")
	awaitQueue(pump, api.Queue{})
	present := sensor.Run("present", "alive/attic", "yes")
	a.AwaitCLI("get", "alive/attic")
	present.Terminate(time.Minute)
	lacksKey(a, "alive/attic")
}
