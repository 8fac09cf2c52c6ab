package queue

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// Summary counts the jobs of a queue.
type Summary struct {
	Name                             string
	Waiting, Running, Paused, Failed int
	Bytes                            int
	// Full means that the queue has room for less than a twentieth more.
	Full bool

	Scheduled int
	// Tracked means that the cluster has reached lock.LevelWorkers. The further fields are 0 until then.
	Tracked bool
	Workers int
	// Oldest is the Since of the first job that is waiting, running or paused, or 0 if there is none.
	Oldest raft.Time
	// Active is when one of the present workers last got a job or ended an attempt, or 0.
	Active raft.Time
	// Taken is when the job that has been running longest was handed out, or 0.
	Taken raft.Time
}

// fullShare is the twentieth of Summary.Full.
const fullShare = 20

// Summaries returns the queues that have jobs, in the order of their names.
func (a *App) Summaries() (all []Summary) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range a.jobs.names() {
		x := a.jobs.queues[name]
		all = append(all, Summary{
			Name: name, Bytes: x.bytes, Full: a.isFull(name),
			Waiting: len(x.byState[Waiting]), Running: len(x.byState[Running]), Paused: len(x.byState[Paused]), Failed: len(x.byState[Failed]),
			Scheduled: len(x.byState[Scheduled]), Tracked: a.isTracked(), Workers: len(a.crews.of[name]),
			Oldest: a.oldest(name), Active: a.crews.of[name].lastActive(), Taken: a.firstTaken(name),
		})
	}
	return all
}

// oldest is Summary.Oldest. The caller holds mu.
func (a *App) oldest(queue string) (since raft.Time) {
	if !a.isTracked() {
		return 0
	}
	x := a.jobs.queues[queue]
	candidates := slices.Concat(x.ready[:min(len(x.ready), 1)], x.firstRunning())
	if paused := x.byState[Paused]; len(paused) > 0 {
		candidates = append(candidates, slices.MinFunc(paused, func(p, q place) int { return cmp.Compare(p.id, q.id) }))
	}
	for _, j := range a.jobs.at(queue, candidates...) {
		since = earliest(since, max(j.Since, 1))
	}
	return since
}

// firstTaken is Summary.Taken. The caller holds mu.
func (a *App) firstTaken(queue string) (first raft.Time) {
	for token, r := range a.crews.of[queue] {
		if _, busy := a.jobs.queues[queue].runningUnder(token); busy {
			first = earliest(first, r.Active)
		}
	}
	return first
}

func (c crew) lastActive() (last raft.Time) {
	for _, r := range c {
		last = max(last, r.Active)
	}
	return last
}

// Idle returns the queues that have workers and no jobs, in the order of their names.
func (a *App) Idle() (all []Summary) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.crews.of)) {
		if _, hasJobs := a.jobs.queues[name]; !hasJobs {
			all = append(all, Summary{Name: name, Tracked: true, Workers: len(a.crews.of[name])})
		}
	}
	return all
}

// Times is how long a job has been waiting and running, and how long it is still held back.
type Times struct{ Age, Running, DueIn raft.Time }

// Times leaves out what the cluster has not recorded.
func (a *App) Times(j Job, now raft.Time) (t Times) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isTracked() {
		t.Age = minus(now, j.Since)
	}
	if taken := a.crews.record(j.worker()).Active; j.State == Running && taken != 0 {
		t.Running = minus(now, taken)
	}
	if j.State == Paused || j.State == Scheduled {
		t.DueIn = minus(j.Due, now)
	}
	return t
}

// Attempt returns a job while the attempt with this receipt is its last.
func (a *App) Attempt(queue string, id uint64, receipt raft.Index) (j Job, isLast bool, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	j, there := a.jobs.job(queue, id)
	return j, there && j.Receipt == receipt, a.nextChange()
}

// Batch returns all jobs of the attempt that a running job is in, oldest first. It is empty if that attempt has ended.
func (a *App) Batch(j Job) []Job {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(a.jobs.heldBy(j.worker()), func(other Job) bool { return other.Receipt != j.Receipt })
}

// HasFailedWithDeadline reports whether a queue has set aside a job that has a deadline.
func (a *App) HasFailedWithDeadline(queue string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.jobs.queues[queue].byState[Failed], func(p place) bool {
		j, _ := a.jobs.job(queue, p.id)
		return j.Within != 0
	})
}

// Clocks returns the clocks on which jobs have their deadlines.
func (a *App) Clocks() []stamp.Clock {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.jobs.clocks))
}

// Overdue returns an Advance for each queue in which a scheduled time or a deadline has come, and the next such time,
// or 0.
func (a *App) Overdue(now raft.Time) (commands []Command, next raft.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, x := range a.jobs.queues {
		at := earliest(x.byState[Scheduled].firstTime(), x.expiring.firstTime())
		if at != 0 && at <= now {
			commands = append(commands, Command{Kind: Advance, Queue: name})
		}
		next = earliest(next, at)
	}
	return commands, next
}

// List returns up to limit jobs after an ID, oldest first, and ends with the one that reaches kv.MaxListBytes.
// The state 0 stands for all.
func (a *App) List(queue string, state State, after uint64, limit int) (jobs []Job, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var ids []uint64
	for s, ps := range a.jobs.queues[queue].byState {
		if state != 0 && State(s) != state {
			continue
		}
		if inOrderOfID := State(s) == Waiting || State(s) == Failed; inOrderOfID {
			ps = ps[ps.before(place{id: after}):]
			const beside = 2 // the job with the ID after, and one that tells whether more follow
			if limit >= 0 && len(ps)-beside > limit {
				ps = ps[:limit+beside]
			}
		}
		for _, p := range ps {
			if p.id > after {
				ids = append(ids, p.id)
			}
		}
	}
	slices.Sort(ids)
	size := 0
	for _, id := range ids {
		if len(jobs) == limit || size >= kv.MaxListBytes {
			return jobs, true
		}
		j, _ := a.jobs.job(queue, id)
		size += len(j.Value) + len(j.Reason)
		jobs = append(jobs, j)
	}
	return jobs, false
}

// Busy returns the tokens of the locks that have a job.
func (a *App) Busy() (tokens []raft.Index) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range a.jobs.names() {
		for _, p := range a.jobs.queues[name].firstRunning() {
			tokens = append(tokens, raft.Index(p.rank))
		}
	}
	return tokens
}

// Prospect is what a queue has for one worker.
type Prospect struct {
	Job      *Job            // the first job that the worker has, or nil
	Ready    int             // the jobs that a Take could get
	Ahead    int             // the idle workers that should go first
	NextDue  raft.Time       // when time alone may next bring a job, or 0
	Changed  <-chan struct{} // closed when a queue changes, or a lock ends
	Unlisted bool            // the cluster knows the worker only after a Take, even if that gets no job

	proof raft.Index
}

// Prospect looks at a queue for the worker whose lock has this token.
func (a *App) Prospect(queue string, token raft.Index, now raft.Time) Prospect {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := worker{queue, token}
	x := a.jobs.queues[queue]
	o := a.offer(w, now)
	p := Prospect{Ready: x.due(now), Ahead: a.idle.ahead(w), Changed: a.nextChange(), proof: o.proof}
	p.Unlisted = a.isTracked() && !a.crews.has(w)
	if p.Ready == 0 {
		p.NextDue = earliest(x.byState[Paused].firstTime(), x.byState[Scheduled].firstTime(), o.lapses)
	}
	if a.isOpen(queue, o) {
		p.Ready += x.takeable()
	}
	if j, has := a.jobs.runningUnder(queue, token); has {
		p.Job = &j
	}
	return p
}
