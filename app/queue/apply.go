package queue

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// apply carries out a command. The caller of each method in this file holds mu.
func (a *App) apply(e raft.Entry) Result {
	c, ok := Decode(e.Data)
	if !ok || a.locks.Level() < c.Level() {
		return Result{Outcome: Malformed}
	}
	switch {
	case c.Kind == Put:
		return a.put(c, e)
	case c.Kind == PutMany:
		return a.putMany(c, e)
	case c.Kind == Alive:
		a.noteSigns(c)
		return Result{}
	case c.Kind == Advance:
		a.advance(c.Queue, e.Time)
		return Result{}
	case c.Kind == Take:
		return a.take(c, e)
	case c.Kind == Subscribe:
		return a.subscribe(c.Queue)
	case c.Kind == Unsubscribe:
		return a.unsubscribe(c.Queue)
	case c.endsAttempt():
		return a.endAttempt(c, e)
	}
	return a.retryOrDrop(c, e)
}

// fits reports whether a queue may grow by cost bytes, given the free room in the state. The room that remains must be
// at least the size of the queue, so that one queue takes half of the room at most.
func fits(queueBytes, cost, room int) bool { return room-cost >= max(queueBytes+cost, ReservedBytes) }

// newJob returns the first job of a Put that is applied at the cluster time now. The job has no ID yet.
func (c Command) newJob(now raft.Time) Job {
	j := Job{Queue: c.Queue, Value: c.Value}.waitingWithDue()
	j.MaxFailures = uint16(c.Attempts)
	j.Terms = Terms{Since: now + subOrZero(c.After, c.Waited), Within: c.Within, Ordered: c.Ordered, hasTerms: true}
	if c.Within != 0 && c.Stamp != nil {
		j.Deadline = c.Stamp.Add(subOrZero(c.After+c.Within, c.Lag))
	}
	if j.Since > now {
		j.State = Scheduled
		// Cluster times are rounded down, so the job could begin early without the further millisecond.
		j.Due = j.Since + 1
	}
	return j
}

// subOrZero returns t minus d, or 0 if d is greater.
func subOrZero(t, d raft.Time) raft.Time { return t - min(t, d) }

// put stores all jobs of a Put under consecutive IDs, or none.
func (a *App) put(c Command, e raft.Entry) Result {
	if a.jobs.isForCommands(c.Queue) {
		return Result{Outcome: Mixed}
	}
	j := c.newJob(e.Time)
	j.hasTerms = a.hasWorkerRules()
	x, exists := a.jobs.queues[c.Queue]
	if !exists && a.room(c.Queue).Queues <= 0 {
		return Result{Outcome: TooMany}
	}
	values := c.Values()
	if !fits(x.bytes, j.costOf(values), a.jobs.keys.Room()) {
		return Result{Outcome: Full}
	}
	first := a.jobs.reserveIDs(len(values), e.Index)
	for i, value := range values {
		j.ID = first + uint64(i)
		j.Value = value
		a.jobs.store(j)
	}
	a.added += len(values)
	return Result{ID: first}
}

// putMany stores the puts of a PutMany in order, up to the first one that is refused. It reports the refusal only if it
// has stored nothing. The result has the ID of the last stored put.
func (a *App) putMany(c Command, e raft.Entry) (all Result) {
	for _, put := range c.Jobs {
		one := a.put(put, e)
		if one.Outcome != OK {
			return cmp.Or(all, one)
		}
		all.ID = one.ID
		all.Count++
	}
	return all
}

// take hands the next job or batch to a worker. The result has the ID 0 if the worker can get no job now.
func (a *App) take(c Command, e raft.Entry) Result {
	if !a.locks.Holds(c.Lock, c.Token) {
		return Result{Outcome: LockLost}
	}
	// A worker that has missed the answer to its take asks again, and must get the same job.
	if j, has := a.jobs.runningUnder(c.Queue, c.Token); has {
		return Result{ID: j.ID}
	}
	w := worker{c.Queue, c.Token}
	a.evictRecordFor(w)
	a.updateWorker(w, func(r *workerRecord) { r.Heard = max(r.Heard, c.Heard) })
	a.advance(c.Queue, e.Time)
	if a.hasWorkerRules() && a.jobs.queues[c.Queue].countDue(e.Time) > 0 {
		// More jobs have fallen due than one advance can change, and one of them may be older than all waiting jobs.
		return Result{}
	}
	o := a.offer(w, e.Time)
	if !a.canBeTaken(c.Queue, o) {
		a.idle.join(w)
		return Result{}
	}
	device := a.locks.Lock(c.Lock).Owner
	for _, j := range a.collectBatch(w, o, int(c.Batch)) {
		a.jobs.store(j.taken(device, c.Token, e.Index))
	}
	a.updateWorker(w, func(r *workerRecord) { r.LastActive = e.Time })
	a.idle.served(w)
	return Result{ID: o.job.id}
}

// updateWorker changes or creates the record of a worker. Below lock.LevelWorkers there are no records.
func (a *App) updateWorker(w worker, change func(*workerRecord)) {
	if a.hasWorkerRules() {
		a.workers.update(w, change)
	}
}

// evictRecordFor keeps the number of records bounded, although one lock can ask any number of queues for jobs. At the
// limit, a lock that joins a queue loses its record in another queue, in which it has no job.
func (a *App) evictRecordFor(w worker) {
	if a.workers.size < maxWorkers || a.workers.has(w) {
		return
	}
	for _, other := range a.workers.ofLock(w.token) {
		if _, busy := a.jobs.queues[other.queue].runningUnder(w.token); !busy {
			a.workers.remove(other)
			return
		}
	}
}

// noteSigns stores the signs of life in an Alive. A sign that arrives late never takes a newer one back.
func (a *App) noteSigns(c Command) {
	for _, s := range c.Signs {
		if _, busy := a.jobs.queues[c.Queue].runningUnder(s.Token); !busy {
			// The lock may have ended, and nothing would ever remove a record that is created now.
			continue
		}
		a.updateWorker(worker{c.Queue, s.Token}, func(r *workerRecord) {
			r.Heard = max(r.Heard, s.Heard)
			r.Begun = max(r.Begun, s.Begun)
		})
	}
}

// advance changes the jobs whose deadline, pause or scheduled time has passed, up to maxJobsPerEntry of each kind.
// Deadlines come first, so that a late job does not become a waiting one.
//
// Cluster time never runs ahead, so it can prove that a job is late. Only the agent of the job's worker can prove that
// a job is in time, and proposes an Expire if it cannot.
func (a *App) advance(queue string, now raft.Time) {
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].expiring.dueBy(now)...) {
		a.expire(j, tooLate)
	}
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].byState[Paused].dueBy(now)...) {
		a.jobs.store(j.waitingWithDue())
	}
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].byState[Scheduled].dueBy(now)...) {
		a.jobs.store(j.waitingAfresh())
	}
}

// nextPart returns the jobs that one entry of a Retry or a Drop looks at, and a result that says where to go on.
func (a *App) nextPart(c Command) (jobs []Job, result Result) {
	// The range ends at the job that is newest now, so that a series of commands does not reach later puts.
	result.Last = cmp.Or(c.Last, a.jobs.lastID())
	if a.jobs.queues[c.Queue].commands > 0 {
		return a.lastPart(c.Queue, c.ID, result.Last)
	}
	for j := range a.jobs.from(c.Queue, c.ID) {
		if j.ID > result.Last {
			break
		}
		if len(jobs) == maxJobsPerEntry {
			result.ID = j.ID
			break
		}
		jobs = append(jobs, j)
	}
	return jobs, result
}

// retryOrDrop applies a Retry or a Drop to a part of its jobs. The result says where to go on.
func (a *App) retryOrDrop(c Command, e raft.Entry) Result {
	jobs, result := a.nextPart(c)
	// interrupted has the workers that lose a running job.
	var interrupted []worker
	// A Retry of all jobs in a state leaves the late jobs as they are, because nobody has decided that those jobs are
	// still wanted.
	keepsDeadlines := c.State != 0 && a.retryKeepsDeadlines()
	for _, j := range jobs {
		switch {
		case c.Kind == Retry && j.isCommand():
			// No command is set aside, so a Retry of the failed jobs ends the pause too. The failures stay counted, because
			// the command needs a person until it has succeeded.
			if j.State == Paused && slices.Contains([]State{0, Paused, Failed}, c.State) {
				a.requeue(j)
				result.Count++
			}
		case c.State != 0 && j.State != c.State:
		case c.Kind == Drop:
			a.jobs.remove(j)
			if j.State == Running && !slices.Contains(interrupted, j.worker()) {
				interrupted = append(interrupted, j.worker())
			}
			result.Count++
		case keepsDeadlines && j.isLate(e.Time):
		case j.State == Failed || j.State == Paused:
			if j.State == Failed && !keepsDeadlines {
				// The person who retries the job wants it to run now, however late that is.
				j.Within = 0
			}
			j.Failures = 0
			j.Returns = 0
			a.requeue(j)
			result.Count++
		}
	}
	for _, w := range interrupted {
		a.restartBatch(w, e.Index)
	}
	return result
}
