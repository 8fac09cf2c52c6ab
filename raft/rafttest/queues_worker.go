package rafttest

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
)

// workJudge sees each step of the attempts at the jobs of a queue.
type workJudge interface {
	// handedOut gets a job for which a worker has asked at a time.
	handedOut(j *queue.Job, asked Time)
	begins(jobs []queue.Job)
	// isBad reports whether a job makes its attempt fail.
	isBad(j queue.Job) bool
	// ends gets the jobs of an attempt that is done or has failed, before the worker reports that.
	ends(jobs []queue.Job, verdict queue.Kind)
	// acknowledged gets the jobs whose Done the cluster has accepted.
	acknowledged(jobs []queue.Job)
}

// workerSetup is the part of a worker that outlasts its process.
type workerSetup struct {
	w     *queueWorld
	n     *Node
	queue string
	judge workJudge
	// lingers is the chance, in thousandths, that the work needs another step.
	lingers int
	single  bool // it asks for no batches
	// heedsLease makes it give back a job that it could not begin within its lease, as package held does.
	heedsLease bool
}

// queueWorker is a program that follows the rules of the socket for workers. It outlasts restarts of its agent.
type queueWorker struct {
	workerSetup

	session  lock.Held // without a token while the worker has none
	leaseEnd Time
	jobs     []queue.Job // the first stands for all in reports
	begun    bool
	verdict  queue.Kind // on the job, once the work has ended
	calling  bool       // a change is under way
	reported Time       // when the last attempt was settled
}

func (w *queueWorld) addWorker(setup workerSetup) {
	setup.w = w
	p := &queueWorker{workerSetup: setup}
	w.workers = append(w.workers, p)
	p.step()
}

func (p *queueWorker) works() bool {
	return p.begun && p.verdict == 0 && p.w.clock.now < p.leaseEnd
}

func (p *queueWorker) has(job queue.Job) bool {
	return slices.ContainsFunc(p.jobs, func(own queue.Job) bool { return own.Queue == job.Queue && own.ID == job.ID })
}

func (p *queueWorker) hasBadJob() bool { return slices.ContainsFunc(p.jobs, p.judge.isBad) }

// mishap is true by chance, in thousandths, while there are faults.
func (p *queueWorker) mishap(chance int) bool { return !p.w.ending && p.w.rng.Chance(chance) }

func (p *queueWorker) step() {
	w := p.w
	pause := p.n.real(w.ttl / lock.SteadyRenewalsPerTTL)
	if p.mishap(15) {
		pause *= 30 // the process stalls
	}
	w.clock.after(w.rng.Between(pause/2, pause), p.step)
	if !w.runs(p.n) {
		return
	}
	w.keysHaveSessions(locksOf(p.n))
	if p.jobs != nil && !p.begun {
		p.begin()
	}
	if p.session.Token != 0 {
		p.renew()
	}
	switch {
	case p.calling || p.n.core == nil:
	case p.mishap(10), p.begun && p.hasBadJob() && p.mishap(200): // the process dies, and a new one starts
		*p = queueWorker{workerSetup: p.workerSetup}
	case p.jobs != nil:
		p.work()
	case p.session.Token == 0:
		p.open()
	default:
		p.take()
	}
}

func (p *queueWorker) take() {
	prospect, take := queueAgentOf(p.n).witness.Prospect(p.queue, p.session, p.n.core.ClusterTime())
	if p.w.batched && !p.single {
		take.Batch = uint64(p.w.rng.Intn(6))
	}
	if prospect.Ready > 0 || prospect.Unlisted {
		p.change(take, func(queue.Result) {})
	}
}

// begin starts the work on a job that has arrived some time ago, if the agent allows that.
func (p *queueWorker) begin() {
	agent := queueAgentOf(p.n)
	switch {
	case p.verdict != 0:
	case p.jobs[0].Within != 0 && !agent.clocks.IsAhead(p.jobs[0].Deadline, p.n.now()):
		p.verdict = queue.Expire
		p.w.counts.Late++
	case p.heedsLease && p.w.clock.now >= p.leaseEnd:
		p.verdict = queue.Return
	case p.mishap(50): // the process has died meanwhile
		*p = queueWorker{workerSetup: p.workerSetup, calling: p.calling}
	default:
		p.begun = true
		p.judge.begins(p.jobs)
	}
}

// open takes a session, and puts an ephemeral key at any later time.
func (p *queueWorker) open() {
	w := p.w
	w.sessions++
	name := fmt.Sprint(lock.SessionPrefix, w.sessions)
	opened := w.clock.now
	p.calling = true
	w.submit(p.n, w.encoded(lock.Acquire(name, p.n.ID, w.ttl, "", locksOf(p.n).start)), func(r *envelope.Result) {
		p.calling = false
		if r == nil {
			return
		}
		p.session = lock.Held{Name: name, Token: r.Index}
		w.lives[r.Index] = &life{opened: opened}
		put := w.encoded(kv.Fenced(w.encoded(kv.Put(name, nil, nil)), kv.Fence{Lock: name, Token: r.Index, Ephemeral: true}))
		w.After(1+w.rng.Intn(3*w.ttlTicks()), func() {
			w.submit(p.n, put, func(*envelope.Result) { w.counts.Present++ })
		})
	})
}

// renew also looks for the job of the session, as a take does after its read.
func (p *queueWorker) renew() {
	w := p.w
	asked := w.clock.now
	session := p.session
	w.lives[session.Token].heard = asked
	queueAgentOf(p.n).witness.Hear(session.Token, locksOf(p.n).keys.Applied())
	w.renewLate(&wrapper{w: w.lockWorld, n: p.n}, session, func(holds bool) {
		if p.session != session {
			return
		}
		if !holds {
			p.session = lock.Held{}
			return
		}
		p.leaseEnd = max(p.leaseEnd, asked+p.n.real(w.ttl*8/10))
		if job := locksOf(p.n).queues.Prospect(p.queue, session.Token, 0).Job; job != nil && p.jobs == nil && asked > p.reported {
			p.jobs = locksOf(p.n).queues.Batch(*job)
			queueAgentOf(p.n).witness.Sends(*job)
			for _, j := range p.jobs {
				p.judge.handedOut(&j, asked)
			}
		}
		w.worksAlone(p)
	})
}

// work ends the attempt after a while, and reports that until it has an answer.
func (p *queueWorker) work() {
	switch {
	case p.verdict != 0:
	case !p.begun || p.mishap(p.lingers):
		return
	case p.hasBadJob(), p.mishap(250):
		p.verdict = queue.Fail
		p.judge.ends(p.jobs, p.verdict)
	case p.mishap(250):
		p.verdict = queue.Return
	default:
		p.verdict = queue.Done
		p.judge.ends(p.jobs, p.verdict)
	}
	report := queue.Command{Kind: p.verdict, ID: p.jobs[0].ID, Receipt: p.jobs[0].Receipt}
	if p.verdict == queue.Done && len(p.jobs) > 1 {
		report.Last = p.jobs[len(p.jobs)-1].ID
	}
	p.change(report, func(r queue.Result) {
		if r.Outcome == queue.JobLost {
			p.w.counts.Overtaken++
		} else if p.verdict == queue.Done {
			p.judge.acknowledged(p.jobs)
		}
		p.jobs = nil
		p.begun = false
		p.verdict = 0
		p.reported = p.w.clock.now
	})
}

// change calls answered if the command is known to be committed. Sometimes a copy of it arrives much later.
func (p *queueWorker) change(c queue.Command, answered func(queue.Result)) {
	w := p.w
	c.Queue = p.queue
	p.calling = true
	w.change(p.n, "", c, func(r *queue.Result) {
		p.calling = false
		if r != nil {
			answered(*r)
		}
	})
	if p.mishap(200) {
		w.After(1+w.rng.Intn(2*w.ttlTicks()), func() { w.change(p.n, "", c, func(*queue.Result) {}) })
	}
}
