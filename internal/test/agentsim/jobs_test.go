package agentsim

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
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
	id           uint64 // 0 until a program is told
	acknowledged bool
	worked       bool      // a worker has done the work, and asked to finish the job
	finished     time.Time // of the answer to that; zero without one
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

// undone returns an error that names the acknowledged jobs on which no worker has worked.
func (j *jobsJudge) undone() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var values []string
	for value, x := range j.jobs {
		if x.acknowledged && !x.worked {
			values = append(values, value)
		}
	}
	if len(values) > 0 {
		return fmt.Errorf("%d acknowledged jobs are not done: %v", len(values), values)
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

func (p *program) putJob() {
	value := p.w.jobs.newJob()
	var id uint64
	err := p.call("puts "+value, func(ctx context.Context) (_ any, err error) {
		id, err = p.client.PutJob(ctx, queueName, []byte(value), jobOptions)
		return id, err
	})
	if err == nil {
		p.w.count("judged: jobs")
		p.recordJob(value, id, func(x *job) { x.acknowledged = true })
	}
}

func (p *program) putJobViaOutbox() {
	value := p.w.jobs.newJob()
	var queued api.Queued
	err := p.call("puts "+value+" via the outbox", func(ctx context.Context) (_ any, err error) {
		queued, err = p.client.PutJobViaOutbox(ctx, queueName, []byte(value), jobOptions)
		return queued, err
	})
	if err != nil {
		return
	}
	if queued.Outbox {
		p.w.count("judged: jobs in an outbox")
	}
	p.recordJob(value, queued.ID, func(x *job) { x.acknowledged = true })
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
			if !p.doJob(session) {
				return
			}
		}
	}
}

// doJob reports whether the worker goes on.
func (p *program) doJob(session api.Lock) bool {
	asked := time.Now()
	var taken *api.Job
	err := p.call("takes a job", func(ctx context.Context) (_ any, err error) {
		taken, err = p.client.TakeJob(ctx, queueName, session.Name, session.Token, time.Second/2)
		if taken == nil {
			return "none", err
		}
		return fmt.Sprint(taken.ID, " ", *taken.Value), err
	})
	if err != nil || taken == nil {
		return err == nil
	}
	value := *taken.Value
	if finished := p.recordJob(value, taken.ID, func(*job) {}).finished; !finished.IsZero() && finished.Before(asked) {
		p.w.violate("%s was done, and is handed out again on %s", value, p.name)
	}
	if p.call("begins "+value, func(ctx context.Context) (any, error) { return "done", p.client.BeginJob(ctx, *taken) }) != nil {
		return false
	}
	p.recordJob(value, taken.ID, func(x *job) { x.worked = true })
	if p.call("finishes "+value, func(ctx context.Context) (any, error) { return "done", p.client.FinishJob(ctx, *taken) }) != nil {
		return false
	}
	p.recordJob(value, taken.ID, func(x *job) { x.finished = time.Now() })
	return true
}

// drainJobs lets one worker do what is left in the queue and in the outboxes.
func (w *world) drainJobs() {
	busy, stop := context.WithCancel(context.Background())
	var worker sync.WaitGroup
	defer worker.Wait()
	defer stop()
	p := &program{device: oneOf(w.dice, w.all...), dice: newDice(w.seed, 3), busy: busy}
	worker.Go(func() { p.repeat((*program).work, time.Second) })
	w.await("all jobs are done", w.recoveryTime(), func() error {
		for _, d := range w.all {
			s := d.status()
			if s == nil {
				return errors.New(d.name + " does not answer")
			}
			if len(s.Outbox.Queues) > 0 {
				return fmt.Errorf("the outbox of %s has %+v", d.name, s.Outbox.Queues)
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
