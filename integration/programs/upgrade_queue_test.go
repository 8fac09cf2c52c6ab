package programs

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueWaitsForUpgrade(t *testing.T) {
	t.Parallel()
	source := harness.LoneAgent(t)
	putFragile(source, "bed 1")
	backup := source.Path("backup")
	source.MustDecide(t, "backup", backup)

	c := harness.ReleasedCluster(t, lab.FourthRelease)
	one, old := c.Agents[0], c.Agents[2]
	for _, a := range c.Others(old) {
		a.Upgrade()
		a.AwaitCLI("put", "key", "kept")
	}
	present := one.Run("present", "alive/attic", "yes")
	awaitOutput(t, present, "waiting")
	for _, leader := range []*harness.Agent{old, one} {
		one.AwaitCLI("members", "transfer", leader.Name())
		c.AwaitLeader(c.Agents)
		one.Fails([]string{"queue", "put", testQueue, "refused"}, 1, api.CodeUpgradeNeeded, old.Name())
		one.Fails([]string{"restore", "--yes", backup}, 1, api.CodeUpgradeNeeded, old.Name())
		answersWith(old, "get key", "kept")
		lacksKey(one, "alive/attic")
		awaitQueue(one, api.Queue{})
	}

	old.Upgrade()
	old.AwaitCLI("get", "alive/attic")
	one.Must("queue", "put", "--ordered", testQueue, "bed 2")
	awaitQueue(old, api.Queue{Waiting: 1})
	refusesDowngrade(old, lab.FourthRelease)
	awaitQueue(old, api.Queue{Waiting: 1})
	one.MustDecide(t, "restore", "--yes", backup)
	answersWith(old, "queue list water", "bed 1")
}

func TestQueueOfRelease5GoesOnThroughTheUpgrade(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, lab.FifthRelease)
	one, old := c.Agents[0], c.Agents[2]
	old.AwaitCLI("queue", "put", "--idempotency-key", "first", testQueue, "bed 1")
	for _, a := range c.Others(old) {
		a.Upgrade()
		a.AwaitCLI("put", "key", "kept")
	}
	busy := work(one, keepJob)
	awaitOutput(t, busy, "working")
	putFragile(one, "bed 2")
	one.Fails([]string{"queue", "put", "--within", "1h", testQueue, "refused"}, 1, api.CodeUpgradeNeeded, old.Name())
	awaitQueue(old, api.Queue{Waiting: 1, Running: 1})

	old.Upgrade()
	one.AwaitCLI("queue", "put", "--idempotency-key", "last", "--within", "1h", testQueue, "bed 3")
	worker := work(old, printJob)
	awaitOutput(t, worker, "bed 3")
	busy.Terminate(time.Minute)
	awaitOutput(t, worker, "bed 1")
	awaitQueue(old, api.Queue{})
	refusesDowngrade(old, lab.FifthRelease)
}

func TestWorkersAndPresenceAtAnAgentOfRelease5(t *testing.T) {
	t.Parallel()
	old := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	old.Release = lab.ReleaseBinary(t, lab.FifthRelease)
	old.Start()
	old.Must("init")
	putOpenAndClose(old)
	old.Run("present", "go", "idle")
	awaitOutput(t, work(old, keepJob), "working")
	awaitOutput(t, startPython(old, "with er.present('python', 'idle'), next(iter(er.queue('water'))) as job: print(job.value); signal.pause()"), "close")
	for _, key := range []string{"go", "python"} {
		awaitPresence(old, key, "idle")
		old.Must("delete", key)
		old.Must("put", key, "busy")
		awaitPresence(old, key, "busy")
	}
	awaitQueue(old, api.Queue{Running: 2})
}
