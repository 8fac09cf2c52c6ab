package agent

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// checkEachFixture serves the folders and the backup of a release. Their queues and objects are named after the part of
// the database that has them: scripts/make-fixtures.sh.
func checkEachFixture(t *testing.T, release string, check func(served)) {
	for _, folder := range []string{release + "/single", release + "/restored"} {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			s := serve(t, folderOf(t, folder))
			s.await("a leader", hasLeader)
			check(s)
		})
	}
	t.Run(release+"/backup", func(t *testing.T) {
		t.Parallel()
		s := serve(t, folderOf(t, ""))
		s.expect("POST /v1/init", "", "", "cluster_id")
		s.restoreFile("testdata/" + release + "/single.backup")
		check(s)
	})
}

// checkSince06 is checkEachFixture for the releases from 0.6 on.
func checkSince06(t *testing.T, check func(served)) {
	checkEachFixture(t, lab.SixthRelease, check)
	checkEachFixture(t, lab.LastRelease, check)
}

func TestQueuesOfReleaseOpenWhole(t *testing.T) {
	testenv.Slow(t)
	for _, release := range []string{lab.FifthRelease, lab.SixthRelease, lab.LastRelease} {
		checkEachFixture(t, release, served.expectFixtureQueues)
	}
}

func (s served) expectFixtureQueues() {
	worker := s.newWorker()
	for _, queue := range []string{"snapshot", "sealed", "ring"} {
		s.expectJobs(queue, `bed 1: failed, 1 attempts, "no water"`, `bed 2: waiting, 0 attempts, ""`, `bed 3: waiting, 0 attempts, ""`)

		// The second job allows only one attempt.
		must(s.t, s.FailJob(s.t.Context(), s.takeJob(queue, worker), "frost"))
		must(s.t, s.FinishJob(s.t.Context(), s.takeJob(queue, worker)))
		s.expectJobs(queue, `bed 1: failed, 1 attempts, "no water"`, `bed 2: failed, 1 attempts, "frost"`)
	}
}

func (s served) newWorker() api.Lock {
	s.t.Helper()
	worker, err := s.AcquireLock(s.t.Context(), "worker", client.AcquireOptions{TTL: 15 * time.Minute})
	must(s.t, err)
	return worker
}

func (s served) expectJobs(queue string, want ...string) {
	s.t.Helper()
	jobs, err := s.Jobs(s.t.Context(), queue, "")
	must(s.t, err)
	var got []string
	for _, job := range jobs {
		value, err := job.Data()
		must(s.t, err)
		got = append(got, fmt.Sprintf("%s: %s, %d attempts, %q", value, job.State, job.Attempts, job.Error))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the queue %s has %q, want %q", queue, got, want)
	}
}

func (s served) takeJob(queue string, worker api.Lock) api.Job {
	s.t.Helper()
	job, err := s.TakeJob(s.t.Context(), queue, worker.Name, worker.Token, 0)
	must(s.t, err)
	if job == nil {
		s.t.Fatalf("the queue %s hands out no job", queue)
	}
	return *job
}

// The release's module has booked 10, 20 and 30 with a limit of 25. Another limit changes only the outcome of the last
// command, which nothing but a seal records.
func TestSealedObjectsOfReleaseOpenWhole(t *testing.T) {
	testenv.Slow(t)
	testenv.Command(t, "python3", "python3")
	checkEachFixture(t, lab.FifthRelease, func(s served) {
		s.expectLedgers("26", "state_differs")
		s.expectLedgers("25", "[10, 20, 25, 5]")
	})
}

// The release's module has booked the same amounts. The log has their outcomes, so another limit changes none of them.
func TestOutcomesOfReleaseOpenWhole(t *testing.T) {
	testenv.Slow(t)
	testenv.Command(t, "python3", "python3")
	checkSince06(t, func(s served) {
		for _, name := range []string{"snapshot-ledger", "sealed-ledger", "ring-ledger"} {
			if o, err := s.Object(s.t.Context(), name); err != nil || o.Checkpoint >= o.Number {
				s.t.Fatalf("%s has no command after its checkpoint: %+v, %v", name, o, err)
			}
		}
		s.expectLedgers("4", "[10, 20, 25, 4]")
	})
}

// expectLedgers books 5 on each ledger, with the module of the working tree.
func (s served) expectLedgers(limit, want string) {
	s.t.Helper()
	python := exec.CommandContext(s.t.Context(), "python3", "-B", "testdata/ledger.py", "snapshot-ledger", "sealed-ledger", "ring-ledger")
	python.Env = append(os.Environ(), "PYTHONPATH=../../python", "EDGERAFT_SOCKET="+s.cfg.Socket, "AMOUNTS=5", "LIMIT="+limit)
	python.Stderr = s.t.Output()
	out, err := python.Output()
	if err != nil || string(out) != strings.Repeat(want+"\n", 3) {
		s.t.Errorf("with the limit %s, the ledgers print %q, want %q from each: %v", limit, out, want, err)
	}
}
