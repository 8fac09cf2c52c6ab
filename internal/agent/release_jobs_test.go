package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The release's `queue put` has stored these jobs: scripts/make-fixtures.sh. Their times do not depend on the date,
// because a schedule counts in cluster time, and a deadline on the uptime clock of a boot that has ended.

func TestTimedJobsOfReleaseKeepTheirTimes(t *testing.T) {
	testenv.Slow(t)
	checkSince06(t, func(s served) {
		worker := s.newWorker()
		for _, part := range []string{"snapshot", "sealed", "ring"} {
			s.expectTimedQueue(part+"-timed", worker)
		}
	})
}

func TestOrderedJobsOfReleaseKeepTheirOrder(t *testing.T) {
	testenv.Slow(t)
	checkSince06(t, func(s served) {
		worker := s.newWorker()
		for _, part := range []string{"snapshot", "sealed", "ring"} {
			s.expectOrderedQueue(part+"-ordered", worker)
		}
	})
}

func TestBatchesOfReleaseOpenWhole(t *testing.T) {
	testenv.Slow(t)
	checkEachFixture(t, lab.LastRelease, func(s served) {
		for _, part := range []string{"snapshot", "sealed", "ring"} {
			jobs, err := s.Jobs(s.t.Context(), part+"-batch", "")
			must(s.t, err)
			s.expectValues("the queue", jobs, "single", part+" one", part+" two", part+" three")
		}
	})

	s := serve(t, folderOf(t, lab.LastRelease+"/single"))
	s.await("a leader", hasLeader)
	s.expect("GET /v1/kv/absent", "", "", "not_found") // a read waits until this device has applied its log
	var want, got []string
	for _, part := range []string{"snapshot", "sealed", "ring"} {
		want = append(want, part+" command", part+" one", part+" two", part+" three")
	}
	errEnough := errors.New("all commands have come")
	err := s.Watch(t.Context(), client.WatchOptions{Commands: true, From: 1}, func(e api.Event) error {
		value, err := e.Data()
		if got = append(got, string(value)); len(got) == len(want) {
			return errEnough
		}
		return err
	})
	if !errors.Is(err, errEnough) || !slices.Equal(got, want) {
		t.Errorf("the commands are %q, want %q: %v", got, want, err)
	}
}

// Device shed has put the jobs while device house was off. The first reading was committed before that.
func TestOutboxOfReleaseArrivesWhole(t *testing.T) {
	testenv.Slow(t)
	t.Run(lab.SixthRelease, func(t *testing.T) { expectOutboxArrives(t, lab.SixthRelease) })
	t.Run(lab.LastRelease, func(t *testing.T) {
		s := expectOutboxArrives(t, lab.LastRelease)
		arrived, err := s.Jobs(t.Context(), "batch", "")
		must(t, err)
		s.expectValues("the queue", arrived, "one", "two", "three", "single")
	})
}

func expectOutboxArrives(t *testing.T, release string) served {
	readings := []string{"first", "\x00\xff", strings.Repeat("x", 20_000), "last"}
	house, shed := releasedPair(t, release)
	s := serve(t, shed)
	waiting, err := s.OutboxJobs(t.Context(), "readings")
	must(t, err)
	s.expectValues("the outbox", waiting, readings...)

	serve(t, house)
	s.await("the outbox is empty", func(st api.Status) bool { return hasLeader(st) && len(st.Outbox.Queues) == 0 })
	s.expect("POST /v1/queues/readings/put?outbox=true&attempts=1", "last", "last", `"outbox":true`) // the outbox knows this key
	arrived, err := s.Jobs(t.Context(), "readings", "")
	must(t, err)
	s.expectValues("the queue", arrived, append([]string{"committed"}, readings...)...)
	worker := s.newWorker()
	s.expectTimedQueue("timed", worker)
	s.expectOrderedQueue("ordered", worker)
	return s
}

// The snapshot has the name attic, and the log has the name cellar. The configured name counts only when a device joins.
func TestRenamedMembersOfReleaseKeepTheirNames(t *testing.T) {
	testenv.Slow(t)
	single := folderOf(t, lab.SixthRelease+"/single")
	single.Name = "single"
	serve(t, single).expectMembers("attic")

	house, shed := releasedPair(t, lab.SixthRelease)
	if got := nameAsNewMember(shed); got != "cellar" {
		t.Errorf("after the loss of its database, the device would join as %q", got)
	}
	for _, s := range []served{serve(t, house), serve(t, shed)} {
		s.expectMembers("cellar", "house")
	}
}

// releasedPair unpacks the two members of a cluster, and gives them new addresses.
func releasedPair(t *testing.T, release string) (house, shed config.Config) {
	peers := []string{testenv.Address(t), testenv.Address(t)}
	unpack := func(name, address string) config.Config {
		cfg := folderOf(t, release+"/"+name)
		must(t, os.RemoveAll(filepath.Join(cfg.DataDir, "addresses")))
		cfg.Name = name
		cfg.UDP.Listen = address
		cfg.Peers = peers
		return cfg
	}
	return unpack("house", peers[0]), unpack("shed", peers[1])
}

func (s served) expectMembers(want ...string) {
	s.t.Helper()
	s.await("a leader", hasLeader)
	s.expect("GET /v1/kv/absent", "", "", "not_found") // a read waits until this device has applied its log
	all, err := s.Members(s.t.Context())
	must(s.t, err)
	var got []string
	for _, m := range all.Members {
		got = append(got, m.Name)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.t.Errorf("the members are %q, want %q", got, want)
	}
}

func (s served) expectValues(where string, jobs []api.Job, want ...string) {
	s.t.Helper()
	var got []string
	for _, job := range jobs {
		value, err := job.Data()
		must(s.t, err)
		got = append(got, string(value))
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s has %.20q, want %.20q", where, got, want)
	}
}

// expectTimedQueue works on the jobs later, urgent and plain. Nobody knows how long the devices were off, so the
// deadline of urgent counts as missed.
func (s served) expectTimedQueue(queue string, worker api.Lock) {
	s.t.Helper()
	plain := s.takeJob(queue, worker)
	s.expectValues("the worker of "+queue, []api.Job{plain}, "plain")
	must(s.t, s.FinishJob(s.t.Context(), plain))
	s.expectNoJob(queue, worker)

	jobs, err := s.Jobs(s.t.Context(), queue, "")
	must(s.t, err)
	s.expectValues(queue, jobs, "later", "urgent")
	var got []string
	for _, job := range jobs {
		due := time.Duration(job.DueInMS) * time.Millisecond
		within := time.Duration(job.WithinMS) * time.Millisecond
		got = append(got, fmt.Sprintf("%s, due in %v, within %v", job.State, due.Round(time.Hour), within))
	}
	want := []string{"scheduled, due in 1000h0m0s, within 10m0s", "failed, due in 0s, within 2000h0m0s"}
	if !slices.Equal(got, want) {
		s.t.Errorf("the jobs of %s are %q, want %q", queue, got, want)
	}
}

// expectOrderedQueue fails the first job once. Without the order, the next one would pass it during its pause.
func (s served) expectOrderedQueue(queue string, worker api.Lock) {
	s.t.Helper()
	must(s.t, s.FailJob(s.t.Context(), s.takeJob(queue, worker), "stuck"))
	for _, want := range []string{"open", "close", "report"} {
		job, err := s.TakeJob(s.t.Context(), queue, worker.Name, worker.Token, time.Minute)
		if err != nil || job == nil {
			s.t.Fatalf("the queue %s hands out no job: %v", queue, err)
		}
		s.expectValues("the worker of "+queue, []api.Job{*job}, want)
		if job.Ordered != (want != "report") {
			s.t.Errorf("the job %s of %s is %+v", want, queue, job)
		}
		must(s.t, s.FinishJob(s.t.Context(), *job))
	}
}

func (s served) expectNoJob(queue string, worker api.Lock) {
	s.t.Helper()
	if job, err := s.TakeJob(s.t.Context(), queue, worker.Name, worker.Token, 0); job != nil || err != nil {
		s.t.Errorf("the queue %s hands out %+v: %v", queue, job, err)
	}
}
