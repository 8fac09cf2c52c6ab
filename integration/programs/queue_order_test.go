package programs

import (
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueKeepsOrderThroughRestartOfWorker(t *testing.T) {
	t.Parallel()
	const script = `
for job in er.queue('water', ttl=5):
    with job:
        print(job.value)
        if (job.value, job.attempts) == ('open', 1): signal.pause()`
	a := harness.LoneAgent(t)
	putOpenAndClose(a)
	first := startPython(a, script)
	awaitOutput(t, first, "open")
	if err := syscall.Kill(first.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, startPython(a, script), "open\nclose\n")
}

func TestQueueKeepsOrderThroughCrashOfDevice(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	a := c.Others(c.AwaitLeader(c.Agents))[0]
	putOpenAndClose(a)
	first := work(a, keepJob, "--ttl", "5s")
	awaitOutput(t, first, "working")
	a.Proc.Kill()
	first.Kill()
	a.Start()
	awaitOutput(t, work(a, sayJob), "open\nclose\n")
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
	a := harness.LoneAgent(t)
	for _, start := range []func() *lab.Process{
		func() *lab.Process { return work(a, keepJob, "--finish", "3s") },
		func() *lab.Process { return startPython(a, script) },
		func() *lab.Process { return startPython(a, cancelled) },
	} {
		putOpenAndClose(a)
		first := start()
		awaitOutput(t, first, "working")
		if err := syscall.Kill(first.PID(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		a.Proc.Kill() // it forgets what it knew of the worker
		a.Start()
		next := work(a, sayJob)
		awaitOutput(t, next, "open\nclose\n")
		awaitQueue(a, api.Queue{})
		next.Terminate(time.Minute)
	}
}

func TestQueueKeepsOrderThroughFailure(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putOpenAndClose(a, "--ordered")
	awaitOutput(t, work(a, `job=$(cat); test "$job $EDGERAFT_ATTEMPT" != "open 1" && echo $job`), "open\nclose\n")
}

// The TTL is so long that no renewal can be the sign of life.
func TestQueueWorkersPassALivingWorker(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	putOpenAndClose(a)
	putFragile(a, "third")
	awaitOutput(t, work(a, keepJob, "--ttl", "15m"), "working")
	awaitOutput(t, startPython(a, "with next(iter(er.queue('water', ttl=900))): print('working'); signal.pause()"), "working")
	awaitOutput(t, work(a, sayJob), "third")
	awaitQueue(a, api.Queue{Running: 2})
}
