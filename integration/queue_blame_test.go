package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// restarted makes the rest of a Python script start again whenever it ends, as Restart=always does. The child dies with its
// parent (PR_SET_PDEATHSIG), so it does not outlast the test.
const restarted = "while os.fork(): os.wait()\nimport ctypes; ctypes.CDLL(None).prctl(1, 9)\n"

// awaitQueueWhere waits until the only queue, with or without jobs, meets a condition.
func (a *agent) awaitQueueWhere(what string, holds func(api.Queue) bool) (q api.Queue) {
	a.t.Helper()
	lab.Eventually(a.t, what, 2*time.Minute*slowness, func() error {
		all, err := a.client.Queues(a.t.Context())
		q = append(append(all.Queues, all.Idle...), api.Queue{})[0]
		if err == nil && !holds(q) {
			return fmt.Errorf("the queue is %+v", q)
		}
		return err
	})
	return q
}

func (a *agent) awaitWorkerCount(n int) {
	a.t.Helper()
	a.awaitQueueWhere(fmt.Sprintf("the queue has %d workers", n), func(q api.Queue) bool { return q.Workers == n })
}

func TestQueueOutlastsBrokenWorker(t *testing.T) {
	t.Parallel()
	for name, startBroken := range map[string]func(*agent) *lab.Process{
		"that stays": func(a *agent) *lab.Process { return a.work("echo no printer; false") },
		"that exits": func(a *agent) *lab.Process {
			return a.startPython(restarted + "for job in er.queue('water'):\n    with job: sys.exit('no printer')")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := releasedCluster(t, "")
			healthy := c.agents[0]
			for range 20 {
				healthy.must("queue", "put", "--attempts", "2", testQueue, "page")
			}
			paper := healthy.path("paper") // keeps the jobs until the broken worker has started
			awaitOutput(t, healthy.work("echo printing; until sleep 0.3; test -e "+paper+"; do :; done"), "printing")
			awaitOutput(t, startBroken(c.agents[1]), "no printer")
			writeProgram(t, paper, "")
			q := healthy.awaitQueueWhere("no job is left to do", func(q api.Queue) bool { return q.Waiting+q.Running+q.Paused == 0 })
			if q.Failed > 0 {
				t.Errorf("jobs were set aside:\n%s", healthy.must("queue", "list", testQueue))
			}
		})
	}
}

func TestQueueRunsJobThatASuspendedWorkerGot(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	worker := a.work(sayJob, "--ttl", "5s")
	a.awaitWorkerCount(1)
	worker.Pause()
	a.putFragile("bed 1")
	a.awaitWorkerCount(0)
	a.answersWith("queue list water waiting", "bed 1")
	worker.Resume()
	awaitOutput(t, worker, "bed 1")
	a.awaitQueue(api.Queue{})
}

// The child keeps the connection open on which its dead parent has waited.
func TestQueueRunsJobThatADeadWorkerGot(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	worker := a.startPython(`
import threading
if os.fork():
    os.wait()
    print('dead')
    signal.pause()
threading.Thread(target=list, args=[er.queue('water', ttl=5)]).start()
next(er.watch('die'))
if os.fork(): os.kill(os.getpid(), signal.SIGKILL)
signal.pause()`)
	a.awaitWorkerCount(1)
	a.must("put", "die", "now")
	awaitOutput(t, worker, "dead")
	a.putFragile("bed 1")
	a.awaitWorkerCount(0)
	awaitOutput(t, a.work(sayJob), "bed 1")
}

func TestQueueSetsAsideJobThatKillsItsWorker(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("poison")
	a.putFragile("bed 1")
	worker := a.startPython(restarted + `
for job in er.queue('water', ttl=5):
    with job:
        if job.value == 'poison': os.kill(os.getpid(), signal.SIGKILL)
        print(job.value)`)
	awaitOutput(t, worker, "bed 1")
	a.awaitQueue(api.Queue{Failed: 1})
	jobs, err := a.client.Jobs(t.Context(), testQueue, api.JobFailed)
	if err != nil || jobs[0].Attempts != 1 {
		t.Errorf("the failed jobs are %+v, want one attempt: %v", jobs, err)
	}
}

func TestQueueNeverCountsACommandThatCannotStart(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putFragile("bed 1")
	writeProgram(t, a.path("broken"), "#!"+a.path("missing")+"\n")
	for range 12 { // more than the returns that are free
		a.expect(1, "broken", "queue", "work", testQueue, "--", a.path("broken"))
	}
	a.answersWith("queue list water waiting", "bed 1")
}
