package integration

import (
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestQueueWaitsForUpgrade(t *testing.T) {
	t.Parallel()
	source := loneAgent(t)
	source.putFragile("bed 1")
	backup := source.path("backup")
	source.mustDecide(t, "backup", backup)

	c := releasedCluster(t, lab.FourthRelease)
	one, old := c.agents[0], c.agents[2]
	for _, a := range c.others(old) {
		a.upgrade()
		a.awaitCLI("put", "key", "kept")
	}
	present := one.run("present", "alive/attic", "yes")
	awaitOutput(t, present, "waiting")
	for _, leader := range []*agent{old, one} {
		one.awaitCLI("members", "transfer", leader.name())
		c.awaitLeader(c.agents)
		one.fails([]string{"queue", "put", testQueue, "refused"}, 1, api.CodeUpgradeNeeded, old.name())
		one.fails([]string{"restore", "--yes", backup}, 1, api.CodeUpgradeNeeded, old.name())
		old.answersWith("get key", "kept")
		one.lacksKey("alive/attic")
		one.awaitQueue(api.Queue{})
	}

	old.upgrade()
	old.awaitCLI("get", "alive/attic")
	one.must("queue", "put", "--ordered", testQueue, "bed 2")
	old.awaitQueue(api.Queue{Waiting: 1})
	old.refusesDowngrade(lab.FourthRelease)
	old.awaitQueue(api.Queue{Waiting: 1})
	one.mustDecide(t, "restore", "--yes", backup)
	old.answersWith("queue list water", "bed 1")
}

func TestQueueOfRelease5GoesOnThroughTheUpgrade(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, lab.FifthRelease)
	one, old := c.agents[0], c.agents[2]
	old.awaitCLI("queue", "put", "--idempotency-key", "first", testQueue, "bed 1")
	for _, a := range c.others(old) {
		a.upgrade()
		a.awaitCLI("put", "key", "kept")
	}
	busy := one.work(keepJob)
	awaitOutput(t, busy, "working")
	one.putFragile("bed 2")
	one.fails([]string{"queue", "put", "--within", "1h", testQueue, "refused"}, 1, api.CodeUpgradeNeeded, old.name())
	old.awaitQueue(api.Queue{Waiting: 1, Running: 1})

	old.upgrade()
	one.awaitCLI("queue", "put", "--idempotency-key", "last", "--within", "1h", testQueue, "bed 3")
	worker := old.work(printJob)
	awaitOutput(t, worker, "bed 3")
	busy.Terminate(time.Minute)
	awaitOutput(t, worker, "bed 1")
	old.awaitQueue(api.Queue{})
	old.refusesDowngrade(lab.FifthRelease)
}

// refusesDowngrade checks that an earlier release stops on the device's data, and leaves it as it is.
func (a *agent) refusesDowngrade(release string) {
	a.t.Helper()
	a.proc.Terminate(time.Minute)
	before := a.storedData()
	a.release = lab.ReleaseBinary(a.t, release)
	a.proc = a.net.Start(a.i, lab.Command{Name: "the earlier release", Args: a.commandLine("run"), Env: a.env})
	err := a.proc.Wait(time.Minute)
	if err == nil || a.proc.Running() || lacking(a.proc.Log(), "install the newer edgeraft again") != nil {
		a.t.Fatalf("the earlier release ended with: %v", err)
	}
	a.release = ""
	if after := a.storedData(); after != before {
		a.t.Errorf("the earlier release changed\n%s\ninto\n%s", before, after)
	}
	a.start()
}

// storedData describes the data folder. The bytes of log.db are no measure, because each start counts a boot there.
func (a *agent) storedData() string {
	a.t.Helper()
	sums, err := exec.Command("find", a.path("data"), "-type", "f", "!", "-name", "log.db", "-exec", "sha256sum", "{}", "+").Output()
	if err != nil {
		a.t.Fatal(err)
	}
	return string(sums) + regexp.MustCompile(`"boot":\d+`).ReplaceAllString(a.must("log", "dump"), "")
}

func TestWorkersAndPresenceAtAnAgentOfRelease5(t *testing.T) {
	t.Parallel()
	old := newAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	old.release = lab.ReleaseBinary(t, lab.FifthRelease)
	old.start()
	old.must("init")
	old.putOpenAndClose()
	old.run("present", "go", "idle")
	awaitOutput(t, old.work(keepJob), "working")
	awaitOutput(t, old.startPython("with er.present('python', 'idle'), next(iter(er.queue('water'))) as job: print(job.value); signal.pause()"), "close")
	for _, key := range []string{"go", "python"} {
		old.awaitPresence(key, "idle")
		old.must("delete", key)
		old.must("put", key, "busy")
		old.awaitPresence(key, "busy")
	}
	old.awaitQueue(api.Queue{Running: 2})
}
