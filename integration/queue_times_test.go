package integration

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// bootAs starts a killed agent as after a reboot, in which its uptime clock has begun anew.
func (a *agent) bootAs(id string) {
	a.env = append(a.env, "BOOT_ID="+id)
	a.start()
}

func TestQueueDeadlineOutlastsItsDeviceButNoBlackout(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	one, two, three := c.agents[0], c.agents[1], c.agents[2]
	put := []string{"queue", "put", "--idempotency-key", "first", "--after", "1s", "--within", "1h", testQueue, "in time"}
	id := one.awaitCLI(put...)
	if again := two.must(put...); again != id {
		t.Fatalf("the repetition of job %s is job %s", id, again)
	}
	one.must("queue", "put", "--after", "24h", testQueue, "tomorrow")
	one.must("queue", "put", "--within", "1s", testQueue, "too late")
	one.awaitQueue(api.Queue{Waiting: 1, Failed: 1})
	one.answersWith("queue list water failed", "too late", "did not begin in time")
	one.expect(0, "stay set aside", "queue", "retry", testQueue)

	one.proc.Kill()
	three.proc.Kill()
	three.bootAs("second")
	worker := three.work(printJob)
	awaitOutput(t, worker, "in time")
	two.awaitQueue(api.Queue{Failed: 1})
	worker.Terminate(time.Minute)

	two.must("queue", "put", "--within", "1h", testQueue, "unknown")
	two.must("queue", "put", testQueue, "whenever")
	two.proc.Kill()
	three.proc.Kill()
	for _, a := range c.agents {
		a.bootAs("third")
	}
	worker = two.work(printJob)
	awaitOutput(t, worker, "whenever")
	two.answersWith("queue list water failed", "unknown", "how much time has passed")
	two.answersWith("queue list water scheduled", "tomorrow")
}

// Cluster time stands still in the outage, so by that clock the job is still in time afterwards.
func TestQueueDeadlineCountsAnOutage(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	one := c.agents[0]
	one.awaitCLI("queue", "put", "--idempotency-key", "first", "--within", "1h", testQueue, "patient")
	one.must("queue", "put", "--within", "15s", testQueue, "urgent")
	deadline := time.After(15 * time.Second)
	for _, a := range c.others(one) {
		a.proc.Kill()
	}
	<-deadline
	c.agents[1].start()
	awaitOutput(t, c.agents[1].work(printJob), "patient")
	one.awaitQueue(api.Queue{Failed: 1})
	one.answersWith("queue list water failed", "urgent")
}

// Each try ends at the agent after 10 s, so the try that succeeds has begun less than 9 s before.
func TestQueueDeadlineCountsFromTheFirstTry(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	one := c.agents[0]
	one.awaitCLI("queue", "put", "--idempotency-key", "first", "--ordered", testQueue, "first")
	one.work(printJob)
	one.awaitQueue(api.Queue{})
	for _, a := range c.others(one) {
		a.proc.Kill()
	}
	awaitNoLeader(t, one)
	one.run("queue", "put", "--timeout", "2m", "--within", "9s", testQueue, "typed")
	awaitOutput(t, one.startPython("print('putting'); edgeraft.connect(timeout=120).queue('water').put('coded', within=9)"), "putting")
	<-time.After(12 * time.Second) // the outage
	c.agents[1].start()
	one.awaitQueue(api.Queue{Failed: 2})
}
