package rafttest

import (
	"strconv"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// jobRecord is what the programs have seen of one job.
type jobRecord struct {
	id       uint64
	acked    bool
	receipt  raft.Index // of the newest attempt
	attempts uint32
	worked   bool // a worker has finished it, whether or not the cluster has heard that
	doneAt   Time // when the cluster first acknowledged that; 0: not yet
}

func (w *queueWorld) recordOf(j *queue.Job) *jobRecord {
	number, err := strconv.Atoi(string(j.Value))
	if err != nil || number >= len(w.jobs) {
		w.violate("a job keeps its value", "job %d has %q", j.ID, j.Value)
		return &jobRecord{}
	}
	return w.jobs[number]
}

func (w *queueWorld) sawID(r *jobRecord, id uint64) {
	if r.id != 0 && r.id != id {
		w.violate("a job has one ID", "%+v also has %d", r, id)
	}
	r.id = id
}

// handedOut judges a job for which a worker has asked at a time.
func (w *queueWorld) handedOut(j *queue.Job, asked Time) {
	r := w.recordOf(j)
	w.sawID(r, j.ID)
	if r.doneAt != 0 && r.doneAt < asked {
		w.violate("no job is handed out after it is done", "%+v", r)
	}
	if j.Receipt <= r.receipt {
		return
	}
	if j.Attempts <= r.attempts {
		w.violate("attempts are counted", "%+v has the attempt %d", r, j.Attempts)
	}
	r.receipt = j.Receipt
	r.attempts = j.Attempts
	if j.Attempts > 1 {
		w.counts.Again++
	}
}

// worksAlone judges a worker whose lease has just been renewed.
func (w *queueWorld) worksAlone(p *queueWorker) {
	for _, other := range w.workers {
		if other != p && p.works() && other.works() && other.job.ID == p.job.ID {
			w.violate("a job has one worker at a time", "job %d runs on %v and on %v", p.job.ID, p.n, other.n)
		}
	}
}

// keysHaveSessions judges the ephemeral keys of a device. Each is named after its session.
func (w *queueWorld) keysHaveSessions(d *lockDevice) {
	for _, it := range d.keys.Present("").Items {
		if d.locks.Lock(it.Key).Owner == "" {
			w.violate("an ephemeral key ends with its lock", "%s is still there", it.Key)
		}
	}
}

// undone returns an acknowledged job that no worker has finished, or nil.
func (w *queueWorld) undone() *jobRecord {
	for _, r := range w.jobs {
		if r.acked && !r.worked {
			return r
		}
	}
	return nil
}
