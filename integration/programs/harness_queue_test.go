package programs

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	jobsPerCut = 2000
	producers  = 16
	// smallLog makes an agent take a snapshot after 256 KiB of entries.
	smallLog = "EDGERAFT_LIMITS_LOG_BYTES=1048576"
)

func putOpenAndClose(a *harness.Agent, flags ...string) {
	a.T.Helper()
	for _, value := range []string{"open", "close"} {
		a.Must(append(append([]string{"queue", "put"}, flags...), testQueue, value)...)
	}
}

// sayJob is a worker's script that prints the value of a job.
const sayJob = `echo "$(cat)"`

const (
	testQueue = "water"
	// printJob is a worker's script that shows all it knows of a job.
	printJob = `echo "$EDGERAFT_QUEUE $EDGERAFT_JOB $EDGERAFT_ATTEMPT $(cat)"`
	// keepJob is a script that works until SIGTERM, and then exits with 0.
	keepJob = `trap "exit 0" TERM; echo working; sleep 600 & wait`
)

// work starts a worker on testQueue.
func work(a *harness.Agent, script string, flags ...string) *lab.Process {
	args := append([]string{"queue", "work"}, flags...)
	return a.Run(append(args, testQueue, "--", "sh", "-c", script)...)
}

// putFragile puts a job that one failure sets aside, and returns its ID.
func putFragile(a *harness.Agent, value string) string {
	a.T.Helper()
	return a.Must("queue", "put", "--attempts", "1", testQueue, value)
}

// awaitQueue waits until the only queue has these counts of jobs.
func awaitQueue(a *harness.Agent, want api.Queue) {
	a.T.Helper()
	lab.Eventually(a.T, fmt.Sprintf("the queue is %+v", want), 3*time.Minute*harness.Slowness, func() error {
		all, err := a.Client.Queues(a.T.Context())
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

func awaitOutput(t *testing.T, p *lab.Process, words string) {
	t.Helper()
	lab.Eventually(t, "the output of a process", time.Minute*harness.Slowness, func() error { return harness.Lacking(p.Log(), words) })
}

// failAll sets all waiting jobs aside. Each must have one attempt left.
func failAll(a *harness.Agent) {
	a.T.Helper()
	ctx := a.T.Context()
	held, err := a.Client.AcquireLock(ctx, "worker", client.AcquireOptions{TTL: 5 * time.Minute})
	for err == nil {
		var job *api.Job
		if job, err = a.Client.TakeJob(ctx, testQueue, held.Name, held.Token, 0); job == nil {
			break
		}
		err = a.Client.FailJob(ctx, *job, "no water")
	}
	if err == nil {
		err = a.Client.ReleaseLock(ctx, held.Name, held.Token)
	}
	if err != nil {
		a.T.Fatal(err)
	}
}
