package rafttest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
)

// queueWorker is a program that follows the rules of the socket for workers. It outlasts restarts of its agent.
type queueWorker struct {
	w *queueWorld
	n *Node

	session  lock.Held // without a token while the worker has none
	leaseEnd Time
	jobs     []queue.Job // the first stands for all in reports
	begun    bool
	verdict  queue.Kind // on the job, once the work has ended
	calling  bool       // a change is under way
	reported Time       // when the last attempt was settled
}

func (w *queueWorld) addWorker(n *Node) {
	p := &queueWorker{w: w, n: n}
	w.workers = append(w.workers, p)
	p.step()
}

func (p *queueWorker) works() bool {
	return p.begun && p.verdict == 0 && p.w.clock.now < p.leaseEnd
}

func (p *queueWorker) has(job queue.Job) bool {
	return slices.ContainsFunc(p.jobs, func(own queue.Job) bool { return own.ID == job.ID })
}

func (p *queueWorker) hasBadJob() bool {
	return slices.ContainsFunc(p.jobs, func(j queue.Job) bool { return p.w.recordOf(&j).bad })
}

// eachRecord changes what is known of each job in hand.
func (p *queueWorker) eachRecord(change func(*jobRecord)) {
	for _, j := range p.jobs {
		change(p.w.recordOf(&j))
	}
}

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
		*p = queueWorker{w: w, n: p.n}
	case p.jobs != nil:
		p.work()
	case p.session.Token == 0:
		p.open()
	default:
		p.take()
	}
}

func (p *queueWorker) take() {
	prospect, take := queueAgentOf(p.n).witness.Prospect(queueName, p.session, p.n.core.ClusterTime())
	if p.w.batched {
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
	case p.mishap(50): // the process has died meanwhile
		*p = queueWorker{w: p.w, n: p.n, calling: p.calling}
	default:
		p.begun = true
		for _, j := range p.jobs {
			p.w.begins(&j)
		}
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
		if job := locksOf(p.n).queues.Prospect(queueName, session.Token, 0).Job; job != nil && p.jobs == nil && asked > p.reported {
			p.jobs = locksOf(p.n).queues.Batch(*job)
			queueAgentOf(p.n).witness.Sends(*job)
			for _, j := range p.jobs {
				w.handedOut(&j, asked)
			}
		}
		w.worksAlone(p)
	})
}

// work ends the attempt after a while, and reports that until it has an answer.
func (p *queueWorker) work() {
	switch {
	case p.verdict != 0:
	case !p.begun || p.mishap(700):
		return
	case p.hasBadJob(), p.mishap(250):
		p.verdict = queue.Fail
		if len(p.jobs) == 1 {
			p.eachRecord(func(r *jobRecord) { r.failed = true })
		}
	case p.mishap(250):
		p.verdict = queue.Return
	default:
		p.verdict = queue.Done
		p.eachRecord(func(r *jobRecord) { r.worked = true })
	}
	report := queue.Command{Kind: p.verdict, ID: p.jobs[0].ID, Receipt: p.jobs[0].Receipt}
	if p.verdict == queue.Done && len(p.jobs) > 1 {
		report.Last = p.jobs[len(p.jobs)-1].ID
	}
	p.change(report, func(r queue.Result) {
		if r.Outcome == queue.JobLost {
			p.w.counts.Overtaken++
		} else if p.verdict == queue.Done {
			p.eachRecord(func(r *jobRecord) { r.doneAt = cmp.Or(r.doneAt, p.w.clock.now) })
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
