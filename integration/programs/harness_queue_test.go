package programs

import (
	"fmt"
	"os/exec"
	"regexp"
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

// refusesDowngrade checks that an earlier release stops on the device's data, and leaves it as it is.
func refusesDowngrade(a *harness.Agent, release string) {
	a.T.Helper()
	a.Proc.Terminate(time.Minute)
	before := storedData(a)
	a.Release = lab.ReleaseBinary(a.T, release)
	a.Proc = a.Net.Start(a.Number, lab.Command{Name: "the earlier release", Args: a.CommandLine("run"), Env: a.Env})
	err := a.Proc.Wait(time.Minute)
	if err == nil || a.Proc.Running() || harness.Lacking(a.Proc.Log(), "install the newer edgeraft again") != nil {
		a.T.Fatalf("the earlier release ended with: %v", err)
	}
	a.Release = ""
	if after := storedData(a); after != before {
		a.T.Errorf("the earlier release changed\n%s\ninto\n%s", before, after)
	}
	a.Start()
}

// storedData describes the data folder. The bytes of log.db are no measure, because each start counts a boot there.
func storedData(a *harness.Agent) string {
	a.T.Helper()
	sums, err := exec.Command("find", a.Path("data"), "-type", "f", "!", "-name", "log.db", "-exec", "sha256sum", "{}", "+").Output()
	if err != nil {
		a.T.Fatal(err)
	}
	return string(sums) + regexp.MustCompile(`"boot":\d+`).ReplaceAllString(a.Must("log", "dump"), "")
}
