package programs

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueKeepsJobOfCancelledFunction(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	workOnce := func(last func(held.Job)) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		err := held.Work(ctx, a.Client, testQueue, held.Options{}, func(_ context.Context, job held.Job) error {
			stop()
			last(job)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	workOnce(func(held.Job) {})
	answersWith(a, "queue list water waiting", "bed 1")
	workOnce(held.Job.Complete)
	awaitQueue(a, api.Queue{})
}

// A prompt in the background of a terminal stops the whole group like this.
func TestQueueEndsCommandThatIsStopped(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	worker := work(a, `test "$(cut -d" " -f6 /proc/$$/stat)" = $PPID && echo own session; kill -STOP 0`, "--max-time", "3s")
	awaitOutput(t, worker, "own session")
	awaitQueue(a, api.Queue{Failed: 1})
}

func TestQueueWaitsForWorkInTheBackground(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	// The first process ends after the command, and the second one is a daemon.
	const late = `(while kill -0 $$ 2>/dev/null; do :; done; echo late work) & setsid sleep 600 &`
	worker := work(a, `if test "$(cat)" = endless; then sleep 600 & else `+late+` fi`)
	putFragile(a, "bed 1")
	awaitOutput(t, worker, "late work")
	awaitQueue(a, api.Queue{})

	putFragile(a, "endless")
	awaitQueue(a, api.Queue{Failed: 1})
	answersWith(a, "queue list water failed", "left processes behind")
}

func TestQueueJobUsesTheCommandLine(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	work(a, strings.Join(harness.Program, " ")+` put --lock "$EDGERAFT_LOCK" --token "$EDGERAFT_TOKEN" watered -`)
	awaitQueue(a, api.Queue{})
	answersWith(a, "get watered", "bed 1")
}

func TestQueueTellsWorkerOfDroppedJob(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "node", "nodejs")
	const script = `import { work } from '../../examples/node/edgeraft.mjs';
		await work('water', async (job) => {
			console.log('working');
			while (!job.isLost()) await new Promise((resolve) => setTimeout(resolve, 10));
			console.log('told');
		}, new AbortController().signal);`
	a := harness.LoneAgent(t)
	workers := []*lab.Process{
		work(a, `trap "echo told; exit" TERM; echo working; sleep 600 & wait`),
		startPython(a, "for job in er.queue('water'):\n    with job: print('working'); job.lost.wait(); print('told')"),
		lab.Start(t, lab.Command{Name: "node", Args: []string{"node", "--input-type=module", "-e", script}, Env: a.Env}),
	}
	for range workers {
		putFragile(a, "dropped")
	}
	for _, worker := range workers {
		awaitOutput(t, worker, "working")
	}
	a.Must("queue", "drop", testQueue, "running")
	for _, worker := range workers {
		awaitOutput(t, worker, "told")
		putFragile(a, "next")
	}
	awaitQueue(a, api.Queue{Running: len(workers)})
}

// timeout(1) sends its signal to the command, and then to the whole process group.
func TestQueueWorkerEndsInOrderAfterTwoSignals(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		// The command sends the second signal itself, so that it surely comes during the orderly end.
		pid := a.Path("pid")
		worker := work(a, fmt.Sprintf(`trap 'kill -%d $(cat %s); echo cleaned up; exit' TERM; echo working; sleep 600 & wait`, signal, pid))
		harness.WriteProgram(t, pid, strconv.Itoa(worker.PID()))
		awaitOutput(t, worker, "working")
		if err := errors.Join(syscall.Kill(worker.PID(), signal), worker.Wait(time.Minute)); err != nil {
			t.Fatalf("%v: %v", signal, err)
		}
		awaitOutput(t, worker, "cleaned up")
		awaitQueue(a, api.Queue{Waiting: 1})
	}
}

// Without KillMode=mixed, systemd sends SIGTERM to all processes of a unit.
func TestQueueDistrustsCommandThatIsStoppedWithItsWorker(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	group := a.Path("group")
	worker := work(a, "echo $PPID >"+group+"; "+keepJob, "--finish", "10m")
	awaitOutput(t, worker, "working")
	if err := syscall.Kill(worker.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, worker, "to finish")
	if err := errors.Join(exec.Command("sh", "-c", "kill -TERM -$(cat "+group+")").Run(), worker.Wait(time.Minute)); err != nil {
		t.Fatal(err)
	}
	answersWith(a, "queue list water", "bed 1")
}

func TestQueueWorkerFinishesItsJob(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putOpenAndClose(a, "--attempts", "1")
	worker := work(a, "echo working; until test -e "+a.Path("opened")+"; do sleep 0.05; done", "--finish", "10m")
	awaitOutput(t, worker, "working")
	if err := syscall.Kill(worker.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, worker, "to finish")
	harness.WriteProgram(t, a.Path("opened"), "")
	if err := worker.Wait(time.Minute); err != nil {
		t.Fatal(err)
	}
	awaitQueue(a, api.Queue{Waiting: 1})

	tooSlow := work(a, keepJob, "--finish", "100ms")
	awaitOutput(t, tooSlow, "working")
	tooSlow.Terminate(time.Minute)
	answersWith(a, "queue list water waiting", "close")
}

func TestQueueKeepsOverdueJobWithItsFunction(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err := held.Work(ctx, a.Client, testQueue, held.Options{MaxTime: time.Millisecond}, func(work context.Context, _ held.Job) error {
		<-work.Done()
		answersWith(a, "queue list water running", "bed 1")
		stop()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	answersWith(a, "queue list water failed", "time limit of 1ms")
}

func TestQueueEndsPythonWorkerThatHangs(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putFragile(a, "bed 1")
	worker := startPython(a, "for job in er.queue('water', ttl=5, max_time=0.1, kill_after=0.1):\n    with job: signal.pause()")
	awaitOutput(t, worker, "so this program ends")
	awaitQueue(a, api.Queue{Failed: 1})
}
