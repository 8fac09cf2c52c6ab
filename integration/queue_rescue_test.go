package integration

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestQueueOutlastsRestoreAndRecover(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	survivor := c.agents[0]
	failed := survivor.awaitCLI("queue", "put", "--idempotency-key", "first", "--attempts", "1", testQueue, "bed 1")
	survivor.failAll()
	running := survivor.must("queue", "put", testQueue, "bed 2")
	waiting := survivor.must("queue", "put", testQueue, "bed 3")
	worker := c.agents[1].work(keepJob)
	survivor.awaitQueue(api.Queue{Waiting: 1, Running: 1, Failed: 1})
	backup := survivor.path("backup")
	survivor.mustDecide(t, "backup", backup)

	old := clusterIDOf(t, survivor)
	for _, a := range c.others(survivor) {
		a.proc.Kill()
	}
	worker.Kill()
	fresh := loneAgent(t)
	fresh.mustDecide(t, "restore", backup)
	awaitNoLeader(t, survivor)
	survivor.awaitCLI("recover", "--yes", "--cluster-id", old)

	for _, a := range []*agent{fresh, survivor} {
		a.awaitQueue(api.Queue{Waiting: 2, Failed: 1})
		a.answersWith("queue list water failed", "bed 1", "no water")
		later := a.putFragile("bed 4")
		a.must("queue", "retry", testQueue)
		want := fmt.Sprintf("water %s 2 bed 1\nwater %s 2 bed 2\nwater %s 1 bed 3\nwater %s 1 bed 4\n", failed, running, waiting, later)
		awaitOutput(t, a.work(printJob), want)
		a.awaitQueue(api.Queue{})
	}
}

func TestQueueRefusesARepeatedPutThatARestoreHasUndone(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	put := func(key string) []string {
		return []string{"queue", "put", "--ordered", "--idempotency-key", key, testQueue, key}
	}
	kept := a.must(put("kept")...)
	a.mustDecide(t, "backup", a.path("backup"))
	a.must(put("removed")...)
	a.mustDecide(t, "restore", "--yes", a.path("backup"))
	a.fails(put("removed"), 1, api.CodeJobLost, "restore")
	if again := a.must(put("kept")...); again != kept {
		t.Errorf("the repetition of job %s is job %s", kept, again)
	}
	a.awaitQueue(api.Queue{Waiting: 1})
}
