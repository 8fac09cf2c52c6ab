package queue

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestJobThatHasNotRunIsNeverSetAside(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.putWith("a", Command{Attempts: 1})
	for range 2 * freeReturns {
		h := d.session()
		j := d.take(h)
		d.alive(h)
		d.do(Command{Kind: Return, ID: j.ID, Receipt: j.Receipt, Unstarted: true})
		d.take(h)
		d.release(h)
		d.now += firstPause << maxDoublings
	}
	// Each of the 20 rounds hands the job out twice. Past its free returns, each lost worker pauses it.
	d.has("a paused 40")
	h := d.session()
	j := d.take(h)
	d.alive(h)
	d.release(h)
	// This time the job is known to have begun, so the loss of its worker uses up its only attempt.
	d.has("a failed 41")
	d.do(Command{Kind: Return, ID: j.ID, Receipt: j.Receipt, Unstarted: true})
	d.has("a waiting 41")
}

// habit is what a worker does with its jobs.
type habit int

const (
	doesGoodJobs habit = iota
	fails
	failsAndRestarts
	crashes
)

type printer struct {
	habit habit
	needs raft.Time // the duration of one job
	batch uint64
	paper int // the number of jobs that succeed before the habit shows
	held  lock.Held
	job   *Job
	until raft.Time
}

func (d *device) step(p *printer) {
	if p.held.Token == 0 {
		p.held = d.session()
	}
	if p.job == nil {
		d.do(Command{Kind: Take, Lock: p.held.Name, Token: p.held.Token, Batch: p.batch})
		p.job = d.queues.Prospect("q", p.held.Token, d.now).Job
		p.until = d.now + p.needs
		return
	}
	d.alive(p.held)
	switch works := p.habit == doesGoodJobs || p.paper > 0; {
	case d.now < p.until:
		return
	case works && !slices.ContainsFunc(d.queues.Batch(*p.job), func(j Job) bool { return string(j.Value) == "bad" }):
		d.end(Done, p.job)
		p.paper--
		p.job = nil
		return
	case p.habit != crashes:
		d.end(Fail, p.job)
	}
	p.job = nil
	if p.habit >= failsAndRestarts {
		d.release(p.held)
		p.held = lock.Held{}
	}
}

// Whatever the broken workers do, a healthy one gets the good jobs done, and the bad ones set aside.
func TestOnlyBadJobsAreSetAside(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		d := newestDevice(t)
		printers := []*printer{{needs: raft.Time(rng.IntN(20_000))}}
		for range 1 + rng.IntN(3) {
			printers = append(printers, &printer{habit: habit(rng.IntN(4)), paper: rng.IntN(2) * rng.IntN(20)})
		}
		for _, p := range printers {
			p.batch = seed % 2 * rng.Uint64N(8)
		}
		var bad []uint64
		for range 20 {
			if rng.IntN(10) == 0 {
				bad = append(bad, d.putWith("bad", Command{Attempts: 5}).ID)
			}
			d.putWith("good", Command{Attempts: 5})
		}
		isOpen := func(q Summary) bool { return q.Oldest != 0 }
		for ; d.now < 7_200_000 && slices.ContainsFunc(d.queues.Summaries(), isOpen); d.now += 500 {
			for _, i := range rng.Perm(len(printers)) {
				d.step(printers[i])
			}
		}
		left, _ := d.queues.List("q", 0, 0, -1)
		if !slices.EqualFunc(left, bad, func(j Job, id uint64) bool { return j.ID == id && j.State == Failed }) {
			t.Errorf("seed %d: %d jobs are bad, and this is left: %+v", seed, len(bad), d.queues.Summaries())
		}
	}
}

func TestLoneBrokenWorkerSparesTheAttemptsAndTakesNewJobs(t *testing.T) {
	d := deviceWithWorkerRules(t)
	for range 20 {
		d.putWith("good", Command{Attempts: 5})
	}
	p := &printer{habit: fails}
	for ; d.now < 90_000; d.now += 50 {
		d.step(p)
	}
	d.equal(d.queues.Summaries()[0].Failed, 0)
	jobs, _ := d.queues.List("q", 0, 0, -1)
	// The backoff of 4 s allows about 23 retries in 90 s. The newest job gets its retry only if they are spread evenly.
	if got := jobs[len(jobs)-1].Attempts; got != 2 {
		t.Errorf("the newest job has %d attempts, want 2: a lone broken worker must retry the jobs in rotation", got)
	}
	d.put("new")
	d.equal(string(d.take(p.held).Value), "new")
}

func TestNoRetryWaitsLongForABusyWorker(t *testing.T) {
	d := deviceWithWorkerRules(t)
	busy := d.session()
	d.put("long")
	d.take(busy)
	for range 6 {
		d.put("bad")
	}
	p := &printer{}
	for ; d.now < 2*retryReservation; d.now += 500 {
		d.alive(busy)
		d.step(p)
	}
	jobs, _ := d.queues.List("q", 0, 0, -1)
	lastBadJob := jobs[6]
	if got := lastBadJob.Attempts; got != 2 {
		t.Errorf("attempts = %d, want 2: a retry must not wait for the busy worker for ever", got)
	}
}

func TestBadJobsKeepNoJobUntried(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.put("long")
	for range 8 {
		d.putWith("bad", Command{Within: 500})
	}
	d.put("good")
	h := d.session()
	busy := d.session()
	d.take(busy)
	d.alive(busy)
	for range 8 {
		d.end(Fail, d.take(h))
	}
	d.now += 500
	d.equal(string(d.take(h).Value), "good")
	late, _ := d.queues.List("q", Failed, 0, 1)
	d.equal(strings.HasPrefix(late[0].Reason, noTimeToRetry+"rrr"), true)
}
