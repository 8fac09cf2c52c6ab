package queue

import "github.com/edgeraft/edgeraft/raft"

// comesAlone reports whether a waiting job does not fit a batch. One that was handed out before may be the reason why
// its batch was not done. The options of the others promise something about the attempt at that very job.
func (j Job) comesAlone() bool {
	hasStrictOption := j.Ordered || j.Within != 0 || j.MaxFailures == 1
	return j.Attempts > 0 || hasStrictOption
}

// gather returns the job of an open offer, and those that may go with it. Each is the one that the worker would get
// next if it took them one by one. The caller of each method in this file holds mu.
func (a *App) gather(w worker, o offer, most int) []Job {
	batch := a.jobs.at(w.queue, o.job)
	if batch[0].comesAlone() {
		return batch
	}
	size := len(batch[0].Value)
	for _, turn := range o.next {
		if len(batch) >= most || turn.id < batch[len(batch)-1].ID { // the index has running jobs in the order of IDs
			break
		}
		j, _ := a.jobs.job(w.queue, turn.id)
		size += len(j.Value)
		if j.comesAlone() || size > MaxBatchBytes {
			break
		}
		if a.jobs.queues[w.queue].holdsBack(turn) || !a.isOpen(w.queue, offer{job: turn, proof: a.proof(w, turn)}) {
			break
		}
		batch = append(batch, j)
	}
	return batch
}

// breakUp puts the jobs of a batch back into their places. Nothing tells which of them is to blame, so none is.
func (a *App) breakUp(batch []Job) {
	for i, j := range batch {
		batch[i] = j.requeued()
	}
	a.jobs.storeOld(batch[0].Queue, batch)
}

// finishLate applies the Done of a batch that is repeated, or comes after the end of its worker's lock. It succeeds only
// if no job of the batch can run again. The first job alone does not tell that, because another worker may have done it.
func (a *App) finishLate(c Command) (result Result) {
	var done []Job
	for j := range a.jobs.from(c.Queue, c.ID) {
		if j.ID > c.Last {
			break
		}
		if j.Receipt == c.Receipt {
			done = append(done, j)
		} else if j.Receipt > c.Receipt {
			result.Outcome = JobLost
		}
	}
	for _, j := range done {
		a.jobs.remove(j)
	}
	return result
}

// handOutRest begins a new attempt at what a Drop has left of a worker's batch. The worker thus learns that it must
// stop, and gets the rest with its next take. No other worker may have those jobs meanwhile.
func (a *App) handOutRest(w worker, receipt raft.Index) {
	for _, j := range a.jobs.heldBy(w) {
		a.jobs.store(j.taken(j.Device(), j.Token, receipt))
	}
}
