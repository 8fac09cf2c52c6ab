package integration

import (
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func (a *agent) putOpenAndClose(flags ...string) {
	a.t.Helper()
	for _, value := range []string{"open", "close"} {
		a.must(append(append([]string{"queue", "put"}, flags...), testQueue, value)...)
	}
}

// sayJob is a worker's script that prints the value of a job.
const sayJob = `echo "$(cat)"`

func TestQueueKeepsOrderThroughRestartOfWorker(t *testing.T) {
	t.Parallel()
	const script = `
for job in er.queue('water', ttl=5):
    with job:
        print(job.value)
        if (job.value, job.attempts) == ('open', 1): signal.pause()`
	a := loneAgent(t)
	a.putOpenAndClose()
	first := a.startPython(script)
	awaitOutput(t, first, "open")
	if err := syscall.Kill(first.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, a.startPython(script), "open\nclose\n")
}

func TestQueueKeepsOrderThroughCrashOfDevice(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	a := c.others(c.awaitLeader(c.agents))[0]
	a.putOpenAndClose()
	first := a.work(keepJob, "--ttl", "5s")
	awaitOutput(t, first, "working")
	a.proc.Kill()
	first.Kill()
	a.start()
	awaitOutput(t, a.work(sayJob), "open\nclose\n")
}

func TestQueueKeepsOrderWhileAWorkerStops(t *testing.T) {
	t.Parallel()
	const script = `
worker = er.queue('water').worker()
signal.signal(signal.SIGTERM, lambda *_: worker.close(finish=3))
for job in worker:
    with job:
        print('working')
        job.lost.wait()`
	const cancelled = `
import asyncio
async def main():
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)
    async for job in edgeraft.connect_async().queue('water'):
        async with job:
            print('working')
            try: await asyncio.Event().wait()
            finally: await asyncio.sleep(3)
asyncio.run(main())`
	a := loneAgent(t)
	for _, start := range []func() *lab.Process{
		func() *lab.Process { return a.work(keepJob, "--finish", "3s") },
		func() *lab.Process { return a.startPython(script) },
		func() *lab.Process { return a.startPython(cancelled) },
	} {
		a.putOpenAndClose()
		first := start()
		awaitOutput(t, first, "working")
		if err := syscall.Kill(first.PID(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		a.proc.Kill() // it forgets what it knew of the worker
		a.start()
		next := a.work(sayJob)
		awaitOutput(t, next, "open\nclose\n")
		a.awaitQueue(api.Queue{})
		next.Terminate(time.Minute)
	}
}

func TestQueueKeepsOrderThroughFailure(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putOpenAndClose("--ordered")
	awaitOutput(t, a.work(`job=$(cat); test "$job $EDGERAFT_ATTEMPT" != "open 1" && echo $job`), "open\nclose\n")
}

// The TTL is so long that no renewal can be the sign of life.
func TestQueueWorkersPassALivingWorker(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.putOpenAndClose()
	a.putFragile("third")
	awaitOutput(t, a.work(keepJob, "--ttl", "15m"), "working")
	awaitOutput(t, a.startPython("with next(iter(er.queue('water', ttl=900))): print('working'); signal.pause()"), "working")
	awaitOutput(t, a.work(sayJob), "third")
	a.awaitQueue(api.Queue{Running: 2})
}
