package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// Summary counts the jobs of a queue.
type Summary struct {
	Name                             string
	Waiting, Running, Paused, Failed int
	Bytes                            int
	// Full means that the queue has room for less than a twentieth more.
	Full bool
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
		})
	}
	return all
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
	for _, j := range a.jobs.inState(Running) {
		tokens = append(tokens, j.Token)
	}
	return tokens
}

// Prospect is what a queue has for one worker.
type Prospect struct {
	Job     *Job            // the job that the worker has, or nil
	Ready   int             // the jobs that a Take could get
	Ahead   int             // the idle workers that should go first
	NextDue raft.Time       // the next end of a pause, or 0
	Changed <-chan struct{} // closed when a queue changes, or a lock ends
}

// Prospect looks at a queue for the worker whose lock has this token.
func (a *App) Prospect(queue string, token raft.Index, now raft.Time) Prospect {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	x := a.jobs.queues[queue]
	due := len(x.due(now))
	p := Prospect{Ready: len(x.byState[Waiting]) + due, Ahead: a.idle.ahead(worker{queue, token}), Changed: a.changed}
	if later := x.byState[Paused][due:]; len(later) > 0 {
		p.NextDue = raft.Time(later[0].rank)
	}
	if j, has := a.jobs.runningUnder(queue, token); has {
		p.Job = &j
	}
	return p
}
