package agentsim

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
)

const queueName = "readings"

// jobOptions keeps a job from being set aside because its workers lose their power.
var jobOptions = client.JobOptions{Attempts: queue.MaxAttempts}

// jobsJudge has each job by its value.
type jobsJudge struct {
	mu   sync.Mutex
	jobs map[string]*job
}

type job struct {
	id       uint64    // 0 until a program is told
	batch    [][]byte  // the values of its put
	stored   bool      // a program was told so, or has got a job of the same put
	batched  bool      // a worker has got it in a batch
	worked   bool      // a worker has done the work, and asked to finish the job
	finished time.Time // of the answer to that; zero without one
}

func (j *jobsJudge) newJob() (value string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	value = fmt.Sprint("job", len(j.jobs))
	j.jobs[value] = &job{}
	return value
}

// update records news of a job. id is 0 for one in an outbox. It returns the earlier record.
func (j *jobsJudge) update(value string, id uint64, change func(*job)) (before job, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	x := j.jobs[value]
	if x == nil {
		return before, fmt.Errorf("no program has put %q", value)
	}
	if x.id != 0 && id != 0 && x.id != id {
		return *x, fmt.Errorf("%s has the IDs %d and %d", value, x.id, id)
	}
	before = *x
	x.id = max(x.id, id)
	change(x)
	return before, nil
}

// undone returns an error that names the stored jobs on which no worker has worked.
func (j *jobsJudge) undone() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var values []string
	for value, x := range j.jobs {
		if x.stored && !x.worked {
			values = append(values, value)
		}
	}
	if len(values) > 0 {
		return fmt.Errorf("%d stored jobs are not done: %v", len(values), values)
	}
	return nil
}

func (p *program) recordJob(value string, id uint64, change func(*job)) job {
	before, err := p.w.jobs.update(value, id, change)
	if err != nil {
		p.w.violate("%v", err)
	}
	return before
}

// newJobs makes one job, or a batch. All of it must be done once any of it is known to be stored.
func (p *program) newJobs() (values [][]byte) {
	for range oneOf(p.dice, 1, 1, 2, 12) {
		values = append(values, []byte(p.w.jobs.newJob()))
	}
	for _, value := range values {
		p.recordJob(string(value), 0, func(x *job) { x.batch = values })
	}
	return values
}

// stored notes the ID of the first job of a put, which is 0 in an outbox.
func (p *program) stored(values [][]byte, first uint64) {
	for i, value := range values {
		p.recordJob(string(value), first+min(first, uint64(i)), func(x *job) { x.stored = true })
	}
}

func (p *program) putJobs() {
	values := p.newJobs()
	var id uint64
	err := p.call(fmt.Sprintf("puts %s", values), func(ctx context.Context) (_ any, err error) {
		if len(values) == 1 {
			id, err = p.client.PutJob(ctx, queueName, values[0], jobOptions)
		} else {
			id, err = p.client.PutJobs(ctx, queueName, values, jobOptions)
		}
		return id, err
	})
	if err == nil {
		p.w.count("judged: jobs")
		p.stored(values, id)
	}
}

func (p *program) putJobsViaOutbox() {
	values := p.newJobs()
	var queued api.Queued
	err := p.call(fmt.Sprintf("puts %s via the outbox", values), func(ctx context.Context) (_ any, err error) {
		if len(values) == 1 {
			queued, err = p.client.PutJobViaOutbox(ctx, queueName, values[0], jobOptions)
		} else {
			queued, err = p.client.PutJobsViaOutbox(ctx, queueName, values, jobOptions)
		}
		return queued, err
	})
	if err != nil {
		return
	}
	if queued.Outbox {
		p.w.count("judged: jobs in an outbox")
	}
	p.stored(values, queued.ID)
}

// work does jobs for the time of one session.
func (p *program) work() {
	session, err := p.acquire(lock.SessionPrefix + rand.Text())
	if err != nil {
		return
	}
	defer p.release(session)
	for p.renew(session) == nil && p.pause(time.Millisecond) {
		for range 10 {
			if !p.doJobs(session) {
				return
			}
		}
	}
}

// takeFrom returns one job, or a batch.
func (p *program) takeFrom(queue string, session api.Lock, most int, wait time.Duration) (taken []api.Job, err error) {
	err = p.call("takes jobs of "+queue, func(ctx context.Context) (_ any, err error) {
		if most == 1 {
			var one *api.Job
			if one, err = p.client.TakeJob(ctx, queue, session.Name, session.Token, wait); one != nil {
				taken = []api.Job{*one}
			}
		} else {
			taken, err = p.client.TakeJobs(ctx, queue, session.Name, session.Token, most, wait)
		}
		var shown []string
		for _, j := range taken {
			shown = append(shown, fmt.Sprintf("%d=%.20s", j.ID, *j.Value))
		}
		return shown, err
	})
	return taken, err
}

// report tells the agent of an attempt. The first job stands for all.
func (p *program) report(what string, taken []api.Job, send func(context.Context, api.Job) error) error {
	return p.call(fmt.Sprintf("%s %.20s", what, *taken[0].Value), func(ctx context.Context) (any, error) { return "done", send(ctx, taken[0]) })
}

// judgeTaken judges the jobs for which a worker has asked at a time.
func (p *program) judgeTaken(taken []api.Job, asked time.Time) {
	isBatch := len(taken) > 1
	for i, j := range taken {
		before := p.recordJob(*j.Value, j.ID, func(x *job) { x.batched = x.batched || isBatch })
		p.stored(before.batch, 0)
		switch {
		case !before.finished.IsZero() && before.finished.Before(asked):
			p.w.violate("%s was done, and is handed out again on %s", *j.Value, p.name)
		case i > 0 && j.ID <= taken[i-1].ID, isBatch && j.Attempts > 1:
			p.w.violate("%s is out of order in its batch, or should have come alone", *j.Value)
		case before.batched && j.Attempts == 2 && j.Error != "":
			p.w.violate("%s is blamed for its batch: %s", *j.Value, j.Error)
		case before.batched && j.Attempts == 2:
			p.w.count("judged: jobs of broken batches")
		}
	}
}

// isBad reports whether a job makes its batch fail, and then fails once alone.
func isBad(j api.Job) bool { return j.ID%50 == 0 && j.Attempts <= 2 }

// doJobs reports whether the worker goes on.
func (p *program) doJobs(session api.Lock) bool {
	asked := time.Now()
	most := 20
	if p.place%3 == 0 {
		most = 1
	}
	taken, err := p.takeFrom(queueName, session, most, time.Second/2)
	if err != nil || len(taken) == 0 {
		return err == nil
	}
	p.judgeTaken(taken, asked)
	report := func(what string, send func(context.Context, api.Job) error) bool {
		return p.report(what, taken, send) == nil
	}
	recordAll := func(change func(*job)) {
		for _, j := range taken {
			p.recordJob(*j.Value, j.ID, change)
		}
	}
	if dies := p.dice.below(40) == 0; !report("begins", p.client.BeginJob) || dies {
		return false
	}
	if slices.ContainsFunc(taken, isBad) {
		return report("fails", func(ctx context.Context, j api.Job) error { return p.client.FailJob(ctx, j, "bad") })
	}
	recordAll(func(x *job) { x.worked = true })
	if !report("finishes", p.client.FinishBatch) {
		return false
	}
	recordAll(func(x *job) { x.finished = time.Now() })
	return true
}

// drainJobs lets one worker for each queue do what is left there and in the outboxes.
func (w *world) drainJobs() {
	busy, stop := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	p := w.loneProgram(busy, 3)
	workers.Go(func() { p.repeat((*program).work, time.Second) })
	for i, s := range w.subscribers {
		s.work = time.Millisecond
		p := w.loneProgram(busy, 10+i)
		workers.Go(func() { p.repeat(func(p *program) { p.consumeFrom(s) }, 10*time.Millisecond) })
	}
	w.await("all jobs are done", w.recoveryTime(), func() error {
		for _, d := range w.all {
			s := d.status()
			if s == nil {
				return errors.New(d.name + " does not answer")
			}
			if len(s.Outbox.Queues) > 0 {
				return fmt.Errorf("the outbox of %s has %+v", d.name, s.Outbox.Queues)
			}
			if s.Outbox.Damaged != "" && !d.outboxHasGarbage {
				return fmt.Errorf("the outbox of %s takes a torn write for damage", d.name)
			}
			for _, q := range s.Queues {
				if q.Waiting+q.Running+q.Paused+q.Failed > 0 {
					return fmt.Errorf("%s has the queue %+v", d.name, q)
				}
			}
		}
		return w.jobs.undone()
	})
}
