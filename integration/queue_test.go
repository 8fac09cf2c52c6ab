package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	testQueue = "water"
	// printJob is a worker's script that shows all it knows of a job.
	printJob = `echo "$EDGERAFT_QUEUE $EDGERAFT_JOB $EDGERAFT_ATTEMPT $(cat)"`
	// keepJob is a script that works until SIGTERM, and then exits with 0.
	keepJob = `trap "exit 0" TERM; echo working; sleep 600 & wait`
)

// work starts a worker on testQueue.
func (a *agent) work(script string, flags ...string) *lab.Process {
	args := append([]string{"queue", "work"}, flags...)
	return a.run(append(args, testQueue, "--", "sh", "-c", script)...)
}

// putFragile puts a job that one failure sets aside, and returns its ID.
func (a *agent) putFragile(value string) string {
	a.t.Helper()
	return a.must("queue", "put", "--attempts", "1", testQueue, value)
}

// awaitQueue waits until the only queue has these counts of jobs.
func (a *agent) awaitQueue(want api.Queue) {
	a.t.Helper()
	lab.Eventually(a.t, fmt.Sprintf("the queue is %+v", want), 3*time.Minute*slowness, func() error {
		all, err := a.client.Queues(a.t.Context())
		var got api.Queue
		for _, q := range all.Queues {
			got = api.Queue{Waiting: q.Waiting, Running: q.Running, Paused: q.Paused, Failed: q.Failed}
		}
		if err == nil && got != want {
			return fmt.Errorf("it is %+v", got)
		}
		return err
	})
}

func (a *agent) mustStatus() api.Status {
	a.t.Helper()
	st, err := a.status()
	if err != nil {
		a.t.Fatal(err)
	}
	return st
}

func awaitOutput(t *testing.T, p *lab.Process, words string) {
	t.Helper()
	lab.Eventually(t, "the output of a process", time.Minute*slowness, func() error { return lacking(p.Log(), words) })
}

func TestQueueCommands(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	one, two, three := c.agents[0], c.agents[1], c.agents[2]
	first := one.awaitCLI("queue", "put", "--idempotency-key", "first", testQueue, "bed 1")
	second := two.putFragile("bed 2")
	three.answersWith("queue list", "water  2 ")
	three.answersWith("queue list water waiting", "bed 1", "bed 2")
	worker := three.work(printJob)
	awaitOutput(t, worker, fmt.Sprintf("water %s 1 bed 1\nwater %s 1 bed 2\n", first, second))
	one.awaitQueue(api.Queue{})
	worker.Terminate(time.Minute)

	retried := one.must("queue", "put", "--attempts", "2", testQueue, "bed 3")
	dropped := one.putFragile("bed 4")
	worker = two.work(`test "$EDGERAFT_ATTEMPT" = 3 || exit 7; ` + printJob)
	one.awaitQueue(api.Queue{Failed: 2})
	three.awaitFinding("queue_failed", testQueue)
	one.answersWith("queue list water failed", two.name(), "exit code 7")
	one.answersWith("queue drop water "+dropped, "1")
	one.expect(1, "has no failed job", "queue", "retry", testQueue, dropped)
	one.answersWith("queue retry water", "1")
	awaitOutput(t, worker, retried+" 3 bed 3")
	three.awaitQueue(api.Queue{})
	lab.Eventually(t, "the finding ends", time.Minute*slowness, func() error {
		if found := fmt.Sprint(three.mustStatus().Findings); strings.Contains(found, "queue_failed") {
			return fmt.Errorf("findings are %s", found)
		}
		return nil
	})
}

func TestQueueKeepsJobOfStoppedCommand(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("bed 1")
	worker := a.work(keepJob)
	awaitOutput(t, worker, "working")
	worker.Terminate(time.Minute)
	a.answersWith("queue list water waiting", "bed 1")

	a.expect(1, "find the command", "queue", "work", testQueue, "--", a.path("missing"))
	writeProgram(t, a.path("broken"), "#!"+a.path("missing")+"\n")
	a.expect(1, "broken", "queue", "work", testQueue, "--", a.path("broken"))
	a.answersWith("queue list water waiting", "bed 1")

	a.work(keepJob, "--max-time", "1s")
	a.awaitQueue(api.Queue{Failed: 1})
	a.answersWith("queue list water failed", "--max-time 1s")
}

// The first command ignores SIGTERM, and its child holds a file lock until it dies.
func TestQueueEndsCommandOfDeadWorker(t *testing.T) {
	t.Parallel()
	for name, strike := range map[string]func(*lab.Process){"SIGKILL": (*lab.Process).Kill, "SIGSTOP": (*lab.Process).Pause} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := loneAgent(t)
			a.env = append(a.env, "VALVE="+a.path("valve"))
			id := a.must("queue", "put", testQueue, "bed 1")
			first := a.work(`trap "" TERM; exec 9>"$VALVE"; flock 9; sleep 600 & echo working; wait`)
			awaitOutput(t, first, "working")
			second := a.work(`flock --nonblock "$VALVE" echo alone; ` + printJob)
			strike(first)
			awaitOutput(t, second, id+" 2 bed 1")
			if err := lacking(second.Log(), "alone"); err != nil {
				t.Errorf("two commands had the job at once: %v", err)
			}
			a.awaitQueue(api.Queue{})
		})
	}
}

// failAll sets all waiting jobs aside. Each must have one attempt left.
func (a *agent) failAll() {
	a.t.Helper()
	ctx := a.t.Context()
	held, err := a.client.AcquireLock(ctx, "worker", client.AcquireOptions{TTL: 5 * time.Minute})
	for err == nil {
		var job *api.Job
		if job, err = a.client.TakeJob(ctx, testQueue, held.Name, held.Token, 0); job == nil {
			break
		}
		err = a.client.FailJob(ctx, *job, "no water")
	}
	if err == nil {
		err = a.client.ReleaseLock(ctx, held.Name, held.Token)
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

// One log entry changes up to 512 jobs.
func TestQueueRepeatsLargeRetryAndDrop(t *testing.T) {
	t.Parallel()
	const jobs = 520
	a := loneAgent(t)
	for range jobs {
		if _, err := a.client.PutJob(t.Context(), testQueue, nil, client.JobOptions{Attempts: 1}); err != nil {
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
	keyed := a.client.WithKey(mustKey(t, a))
	for _, want := range []api.Queue{{Waiting: jobs}, {Failed: jobs}} {
		a.failAll()
		changesAll(keyed.RetryJobs(t.Context(), testQueue, failed))
		a.awaitQueue(want)
	}

	keyed = a.client.WithKey(mustKey(t, a))
	changesAll(keyed.DropJobs(t.Context(), testQueue, failed))
	a.putFragile("later")
	a.failAll()
	changesAll(keyed.DropJobs(t.Context(), testQueue, failed))
	a.awaitQueue(api.Queue{Failed: 1})
}

func TestQueueLeavesRoomWhenFull(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	value := strings.Repeat("v", 60<<10)
	for size := 0; ; size += len(value) {
		_, err := a.client.PutJob(t.Context(), testQueue, []byte(value), client.JobOptions{})
		if client.Code(err) == api.CodeQueueFull {
			break
		}
		if err != nil || size > 8<<20 {
			t.Fatalf("a put after %d bytes: %v", size, err)
		}
	}
	a.expect(1, "the queue water gets no more room", "queue", "put", testQueue, value)
	a.awaitFinding("queue_full", testQueue)
	a.must("put", "key", value)
	a.must("lock", "pump", "--", "true")
	a.work("true")
	a.awaitCLI("queue", "put", testQueue, value)
}

func TestQueueAndPresenceUnderGrants(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	sender := a.grant("sender", "--enqueue water")
	pump := a.grant("pump", "--queue water")
	sensor := a.grant("sensor", "--write alive/")
	empty := a.grant("empty", "")

	id := sender.putFragile("bed 1")
	sender.expect(1, "--enqueue mail", "queue", "put", "mail", "hello")
	sender.expect(1, "--queue water", "queue", "drop", testQueue, id)
	sender.expect(1, "--queue", "queue", "work", testQueue, "--", "true")
	sensor.expect(1, "--queue water", "queue", "work", testQueue, "--", "true")
	empty.expect(1, "open a session", "queue", "work", testQueue, "--", "true")
	empty.expect(1, "open a session", "present", "alive/attic", "yes")
	pump.expect(1, "--write alive/attic", "present", "alive/attic", "yes")
	pump.expect(1, "--propose", "watch", "--commands")
	if list := empty.must("queue", "list"); strings.Contains(list, testQueue) {
		t.Errorf("an empty grant lists: %s", list)
	}

	awaitOutput(t, pump.work(printJob), id+" 1 bed 1")
	pump.awaitQueue(api.Queue{})
	present := sensor.run("present", "alive/attic", "yes")
	a.awaitCLI("get", "alive/attic")
	present.Terminate(time.Minute)
	a.lacksKey("alive/attic")
}
