package queue

import "github.com/edgeraft/edgeraft/raft"

// comesAlone reports whether a waiting job does not fit a batch. One that was handed out before may be the reason why
// its batch was not done. The options of the others promise something about the attempt at that very job.
func (j Job) comesAlone() bool {
	hasStrictOption := j.Ordered || j.Within != 0 || j.MaxFailures == 1
	return j.Attempts > 0 || hasStrictOption
}

// sharesAttempt goes by more than the receipt, because a restored job may have one from another log.
func (j Job) sharesAttempt(other Job) bool {
	return j.Receipt == other.Receipt && j.Token == other.Token && j.Worker == other.Worker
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

// formerBatch returns a job that is not running, and the waiting ones that have shared its last attempt.
func (a *App) formerBatch(first Job) []Job {
	ready := a.jobs.queues[first.Queue].ready
	after := ready[ready.before(place{first.turn().rank, first.ID + 1}):]
	batch := []Job{first}
	for _, j := range a.jobs.at(first.Queue, after[:min(len(after), MaxBatchJobs)]...) {
		if j.sharesAttempt(first) {
			batch = append(batch, j)
		}
	}
	return batch
}

// handOutRest begins a new attempt at what a Drop has left of a worker's batch. The worker thus learns that it must
// stop, and gets the rest with its next take. No other worker may have those jobs meanwhile.
func (a *App) handOutRest(w worker, receipt raft.Index) {
	for _, j := range a.jobs.heldBy(w) {
		a.jobs.store(j.taken(j.Device(), j.Token, receipt))
	}
}
