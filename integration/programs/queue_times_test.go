package programs

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
)

// bootAs starts a killed agent as after a reboot, in which its uptime clock has begun anew.
func bootAs(a *harness.Agent, id string) {
	a.Env = append(a.Env, "BOOT_ID="+id)
	a.Start()
}

func TestQueueDeadlineOutlastsItsDeviceButNoBlackout(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]
	put := []string{"queue", "put", "--idempotency-key", "first", "--after", "1s", "--within", "1h", testQueue, "in time"}
	id := one.AwaitCLI(put...)
	if again := two.Must(put...); again != id {
		t.Fatalf("the repetition of job %s is job %s", id, again)
	}
	one.Must("queue", "put", "--after", "24h", testQueue, "tomorrow")
	one.Must("queue", "put", "--within", "1s", testQueue, "too late")
	awaitQueue(one, api.Queue{Waiting: 1, Failed: 1})
	answersWith(one, "queue list water failed", "too late", "did not begin in time")
	one.Expect(0, "stay set aside", "queue", "retry", testQueue)

	one.Proc.Kill()
	three.Proc.Kill()
	bootAs(three, "second")
	worker := work(three, printJob)
	awaitOutput(t, worker, "in time")
	awaitQueue(two, api.Queue{Failed: 1})
	worker.Terminate(time.Minute)

	two.Must("queue", "put", "--within", "1h", testQueue, "unknown")
	two.Must("queue", "put", testQueue, "whenever")
	two.Proc.Kill()
	three.Proc.Kill()
	for _, a := range c.Agents {
		bootAs(a, "third")
	}
	worker = work(two, printJob)
	awaitOutput(t, worker, "whenever")
	answersWith(two, "queue list water failed", "unknown", "how much time has passed")
	answersWith(two, "queue list water scheduled", "tomorrow")
}

// Cluster time stands still in the outage, so by that clock the job is still in time afterwards.
func TestQueueDeadlineCountsAnOutage(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one := c.Agents[0]
	one.AwaitCLI("queue", "put", "--idempotency-key", "first", "--within", "1h", testQueue, "patient")
	one.Must("queue", "put", "--within", "15s", testQueue, "urgent")
	deadline := time.After(15 * time.Second)
	for _, a := range c.Others(one) {
		a.Proc.Kill()
	}
	<-deadline
	c.Agents[1].Start()
	awaitOutput(t, work(c.Agents[1], printJob), "patient")
	awaitQueue(one, api.Queue{Failed: 1})
	answersWith(one, "queue list water failed", "urgent")
}

// Each try ends at the agent after 10 s, so the try that succeeds has begun less than 9 s before.
func TestQueueDeadlineCountsFromTheFirstTry(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one := c.Agents[0]
	one.AwaitCLI("queue", "put", "--idempotency-key", "first", "--ordered", testQueue, "first")
	work(one, printJob)
	awaitQueue(one, api.Queue{})
	for _, a := range c.Others(one) {
		a.Proc.Kill()
	}
	harness.AwaitNoLeader(t, one)
	one.Run("queue", "put", "--timeout", "2m", "--within", "9s", testQueue, "typed")
	awaitOutput(t, startPython(one, "print('putting'); edgeraft.connect(timeout=120).queue('water').put('coded', within=9)"), "putting")
	<-time.After(12 * time.Second) // the outage
	c.Agents[1].Start()
	awaitQueue(one, api.Queue{Failed: 2})
}
