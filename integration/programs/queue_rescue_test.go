package programs

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
)

func TestQueueOutlastsRestoreAndRecover(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	survivor := c.Agents[0]
	failed := survivor.AwaitCLI("queue", "put", "--idempotency-key", "first", "--attempts", "1", testQueue, "bed 1")
	failAll(survivor)
	running := survivor.Must("queue", "put", testQueue, "bed 2")
	waiting := survivor.Must("queue", "put", testQueue, "bed 3")
	worker := work(c.Agents[1], keepJob)
	awaitQueue(survivor, api.Queue{Waiting: 1, Running: 1, Failed: 1})
	backup := survivor.Path("backup")
	survivor.MustDecide(t, "backup", backup)

	old := harness.ClusterIDOf(t, survivor)
	for _, a := range c.Others(survivor) {
		a.Proc.Kill()
	}
	worker.Kill()
	fresh := harness.LoneAgent(t)
	fresh.MustDecide(t, "restore", backup)
	harness.AwaitNoLeader(t, survivor)
	survivor.AwaitCLI("recover", "--yes", "--cluster-id", old)

	for _, a := range []*harness.Agent{fresh, survivor} {
		awaitQueue(a, api.Queue{Waiting: 2, Failed: 1})
		answersWith(a, "queue list water failed", "bed 1", "no water")
		later := putFragile(a, "bed 4")
		a.Must("queue", "retry", testQueue)
		want := fmt.Sprintf("water %s 2 bed 1\nwater %s 2 bed 2\nwater %s 1 bed 3\nwater %s 1 bed 4\n", failed, running, waiting, later)
		awaitOutput(t, work(a, printJob), want)
		awaitQueue(a, api.Queue{})
	}
}

func TestQueueRefusesARepeatedPutThatARestoreHasUndone(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	put := func(key string) []string {
		return []string{"queue", "put", "--ordered", "--idempotency-key", key, testQueue, key}
	}
	kept := a.Must(put("kept")...)
	a.MustDecide(t, "backup", a.Path("backup"))
	a.Must(put("removed")...)
	a.MustDecide(t, "restore", "--yes", a.Path("backup"))
	a.Fails(put("removed"), 1, api.CodeJobLost, "restore")
	if again := a.Must(put("kept")...); again != kept {
		t.Errorf("the repetition of job %s is job %s", kept, again)
	}
	awaitQueue(a, api.Queue{Waiting: 1})
}
