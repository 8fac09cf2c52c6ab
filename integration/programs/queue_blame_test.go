package programs

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// restarted makes the rest of a Python script start again whenever it ends, as Restart=always does. The child dies with its
// parent (PR_SET_PDEATHSIG), so it does not outlast the test.
const restarted = "while os.fork(): os.wait()\nimport ctypes; ctypes.CDLL(None).prctl(1, 9)\n"

// awaitQueueWhere waits until the only queue, with or without jobs, meets a condition.
func awaitQueueWhere(a *harness.Agent, what string, holds func(api.Queue) bool) (q api.Queue) {
	a.T.Helper()
	lab.Eventually(a.T, what, 2*time.Minute*harness.Slowness, func() error {
		all, err := a.Client.Queues(a.T.Context())
		q = append(append(all.Queues, all.Idle...), api.Queue{})[0]
		if err == nil && !holds(q) {
			return fmt.Errorf("the queue is %+v", q)
		}
		return err
	})
	return q
}

func awaitWorkerCount(a *harness.Agent, n int) {
	a.T.Helper()
	awaitQueueWhere(a, fmt.Sprintf("the queue has %d workers", n), func(q api.Queue) bool { return q.Workers == n })
}

func TestQueueOutlastsBrokenWorker(t *testing.T) {
	t.Parallel()
	for name, startBroken := range map[string]func(*harness.Agent) *lab.Process{
		"that stays": func(a *harness.Agent) *lab.Process { return work(a, "echo no printer; false") },
		"that exits": func(a *harness.Agent) *lab.Process {
			return startPython(a, restarted+"for job in er.queue('water'):\n    with job: sys.exit('no printer')")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := harness.ReleasedCluster(t, "")
			healthy := c.Agents[0]
			for range 20 {
				healthy.Must("queue", "put", "--attempts", "2", testQueue, "page")
			}
			paper := healthy.Path("paper") // keeps the jobs until the broken worker has started
			awaitOutput(t, work(healthy, "echo printing; until sleep 0.3; test -e "+paper+"; do :; done"), "printing")
			awaitOutput(t, startBroken(c.Agents[1]), "no printer")
			harness.WriteProgram(t, paper, "")
			q := awaitQueueWhere(healthy, "no job is left to do", func(q api.Queue) bool { return q.Waiting+q.Running+q.Paused == 0 })
			if q.Failed > 0 {
				t.Errorf("jobs were set aside:\n%s", healthy.Must("queue", "list", testQueue))
			}
		})
	}
}

func TestQueueRunsJobThatASuspendedWorkerGot(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	worker := work(a, sayJob, "--ttl", "5s")
	awaitWorkerCount(a, 1)
	worker.Pause()
	putFragile(a, "bed 1")
	awaitWorkerCount(a, 0)
	answersWith(a, "queue list water waiting", "bed 1")
	worker.Resume()
	awaitOutput(t, worker, "bed 1")
	awaitQueue(a, api.Queue{})
}

// The child keeps the connection open on which its dead parent has waited.
func TestQueueRunsJobThatADeadWorkerGot(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	worker := startPython(a, `
import threading
if os.fork():
    os.wait()
    print('dead')
    signal.pause()
threading.Thread(target=list, args=[er.queue('water', ttl=5)]).start()
next(er.watch('die'))
if os.fork(): os.kill(os.getpid(), signal.SIGKILL)
signal.alarm(600)  # Nothing else ends this orphan.
signal.pause()`)
	awaitWorkerCount(a, 1)
	a.Must("put", "die", "now")
	awaitOutput(t, worker, "dead")
	putFragile(a, "bed 1")
	awaitWorkerCount(a, 0)
	awaitOutput(t, work(a, sayJob), "bed 1")
}

func TestQueueSetsAsideJobThatKillsItsWorker(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "poison")
	putFragile(a, "bed 1")
	worker := startPython(a, restarted+`
for job in er.queue('water', ttl=5):
    with job:
        if job.value == 'poison': os.kill(os.getpid(), signal.SIGKILL)
        print(job.value)`)
	awaitOutput(t, worker, "bed 1")
	awaitQueue(a, api.Queue{Failed: 1})
	jobs, err := a.Client.Jobs(t.Context(), testQueue, api.JobFailed)
	if err != nil || jobs[0].Attempts != 1 {
		t.Errorf("the failed jobs are %+v, want one attempt: %v", jobs, err)
	}
}

func TestQueueNeverCountsACommandThatCannotStart(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	harness.WriteProgram(t, a.Path("broken"), "#!"+a.Path("missing")+"\n")
	for range 12 { // more than the returns that are free
		a.Expect(1, "broken", "queue", "work", testQueue, "--", a.Path("broken"))
	}
	answersWith(a, "queue list water waiting", "bed 1")
}
