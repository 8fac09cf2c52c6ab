package queue

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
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
	case c.endsAttempt():
		return a.endAttempt(c, e)
	}
	return a.retryOrDrop(c, e)
}

// fits reports whether a queue may grow by cost, given the room in the state.
func fits(queueBytes, cost, room int) bool { return room-cost >= max(queueBytes+cost, ReservedBytes) }

// newJob returns the first job of a Put that is applied at a cluster time.
func (c Command) newJob(now raft.Time) Job {
	j := Job{Queue: c.Queue, Value: c.Value}.waiting()
	j.MaxFailures = uint16(c.Attempts)
	j.Terms = Terms{Since: now + minus(c.After, c.Waited), Within: c.Within, Ordered: c.Ordered, stored: true}
	if c.Within != 0 && c.Stamp != nil {
		j.Deadline = c.Stamp.Add(minus(c.After+c.Within, c.Lag))
	}
	if j.Since > now {
		j.State = Scheduled
		j.Due = j.Since + 1 // cluster times are rounded down
	}
	return j
}

// minus subtracts down to 0.
func minus(t, d raft.Time) raft.Time { return t - min(t, d) }

func (a *App) put(c Command, e raft.Entry) Result {
	j := c.newJob(e.Time)
	j.stored = a.isTracked()
	x, exists := a.jobs.queues[c.Queue]
	if !exists && a.room(c.Queue).Queues <= 0 {
		return Result{Outcome: TooMany}
	}
	values := c.Values()
	if !fits(x.bytes, j.costOf(values), a.jobs.keys.Room()) {
		return Result{Outcome: Full}
	}
	first := max(a.jobs.lastID()+1, uint64(e.Index))
	a.jobs.setLastID(first + uint64(len(c.More)))
	for i, value := range values {
		j.ID = first + uint64(i)
		j.Value = value
		a.jobs.store(j)
	}
	a.added += len(values)
	return Result{ID: first}
}

// putMany fails only if it stores no job. The result has the ID of the last put.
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

func (a *App) take(c Command, e raft.Entry) Result {
	if !a.locks.Holds(c.Lock, c.Token) {
		return Result{Outcome: LockLost}
	}
	if j, has := a.jobs.runningUnder(c.Queue, c.Token); has {
		return Result{ID: j.ID}
	}
	w := worker{c.Queue, c.Token}
	a.makeRoomFor(w)
	a.track(w, func(r *record) { r.Heard = max(r.Heard, c.Heard) })
	a.advance(c.Queue, e.Time)
	if a.isTracked() && a.jobs.queues[c.Queue].due(e.Time) > 0 {
		return Result{} // the next advance may bring an older job
	}
	o := a.offer(w, e.Time)
	if !a.isOpen(c.Queue, o) {
		a.idle.join(w)
		return Result{}
	}
	device := a.locks.Lock(c.Lock).Owner
	for _, j := range a.gather(w, o, int(c.Batch)) {
		a.jobs.store(j.taken(device, c.Token, e.Index))
	}
	a.track(w, func(r *record) { r.Active = e.Time })
	a.idle.served(w)
	return Result{ID: o.job.id}
}

// track changes the record of a worker, from lock.LevelWorkers on.
func (a *App) track(w worker, change func(*record)) {
	if a.isTracked() {
		a.crews.update(w, change)
	}
}

func (a *App) makeRoomFor(w worker) {
	if a.crews.size < maxWorkers || a.crews.has(w) {
		return
	}
	for _, other := range a.crews.under(w.token) {
		if _, busy := a.jobs.queues[other.queue].runningUnder(w.token); !busy {
			a.crews.remove(other)
			return
		}
	}
}

func (a *App) noteSigns(c Command) {
	for _, s := range c.Signs {
		if _, busy := a.jobs.queues[c.Queue].runningUnder(s.Token); !busy {
			continue // its lock may have ended
		}
		a.track(worker{c.Queue, s.Token}, func(r *record) {
			r.Heard = max(r.Heard, s.Heard)
			r.Begun = max(r.Begun, s.Begun)
		})
	}
}

// advance changes up to maxBatch jobs whose time has come. Cluster time never runs ahead, so it can tell that a job
// is late. Whether a job is in time is for the agent of its worker to say (Expire).
func (a *App) advance(queue string, now raft.Time) {
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].expiring.due(now)...) {
		a.expire(j, tooLate)
	}
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].byState[Paused].due(now)...) {
		a.jobs.store(j.waiting())
	}
	for _, j := range a.jobs.at(queue, a.jobs.queues[queue].byState[Scheduled].due(now)...) {
		a.jobs.store(j.requeued())
	}
}

func (a *App) retryOrDrop(c Command, e raft.Entry) Result {
	result := Result{Last: cmp.Or(c.Last, a.jobs.lastID())}
	var batch []Job
	for j := range a.jobs.from(c.Queue, c.ID) {
		if j.ID > result.Last {
			break
		}
		if len(batch) == maxBatch {
			result.ID = j.ID
			break
		}
		batch = append(batch, j)
	}
	var robbed []worker // those who have lost a job
	keepsDeadlines := c.State != 0 && a.locks.Level() >= lock.LevelBatches
	for _, j := range batch {
		switch {
		case c.State != 0 && j.State != c.State:
		case c.Kind == Drop:
			a.jobs.remove(j)
			if j.State == Running && !slices.Contains(robbed, j.worker()) {
				robbed = append(robbed, j.worker())
			}
			result.Count++
		case keepsDeadlines && j.isLate(e.Time):
		case j.State == Failed || j.State == Paused:
			if j.State == Failed && !keepsDeadlines {
				j.Within = 0 // a person wants it to run now
			}
			j.Failures = 0
			j.Returns = 0
			a.requeue(j)
			result.Count++
		}
	}
	for _, w := range robbed {
		a.handOutRest(w, e.Index)
	}
	return result
}
