package rafttest

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// jobRecord is what the programs have seen of one job.
type jobRecord struct {
	put      queue.Command
	putAt    Time
	tracked  bool // it was put at lock.LevelWorkers
	begun    bool
	failed   bool // a worker has reported a failure
	setAside bool // so a person may have retried it
	named    bool // a person has retried it by its ID
	bad      bool // no attempt that has it is done
	batched  bool // its last attempt was in a batch

	id       uint64
	acked    bool
	receipt  raft.Index // of the newest attempt
	attempts uint32
	worked   bool // a worker has finished it, whether or not the cluster has heard that
	doneAt   Time // when the cluster first acknowledged that; 0: not yet
}

func (r *jobRecord) hasDeadline() bool { return r.put.Within != 0 && !r.named }

func (r *jobRecord) waitsForRetryByID() bool {
	return r.setAside && r.put.Within != 0 && r.id != 0 && !r.worked
}

// life is when a worker began to open its session, and when it last called its agent.
type life struct{ opened, heard Time }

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

func (w *queueWorld) isBad(j queue.Job) bool { return w.recordOf(&j).bad }

func (w *queueWorld) begins(jobs []queue.Job) {
	for _, j := range jobs {
		w.judgeTimes(&j)
	}
}

func (w *queueWorld) ends(jobs []queue.Job, verdict queue.Kind) {
	for _, j := range jobs {
		if r := w.recordOf(&j); verdict == queue.Done {
			r.worked = true
		} else if len(jobs) == 1 {
			r.failed = true
		}
	}
}

func (w *queueWorld) acknowledged(jobs []queue.Job) {
	for _, j := range jobs {
		r := w.recordOf(&j)
		r.doneAt = cmp.Or(r.doneAt, w.clock.now)
	}
}

// judgeTimes judges the two times of a job that begins, by the clock of the world.
func (w *queueWorld) judgeTimes(j *queue.Job) {
	r := w.recordOf(j)
	r.begun = true
	due := r.putAt + Time(r.put.After)
	if r.put.After != 0 {
		w.counts.Scheduled++
	}
	if w.clock.now < due {
		w.violate("no job begins early", "%+v", r)
	}
	if anyRetryLifts := !w.batched; !r.hasDeadline() || (r.setAside && anyRetryLifts) {
		return
	}
	w.counts.InTime++
	if w.clock.now > due+Time(r.put.Within) {
		w.violate("no job begins late", "%+v", r)
	}
}

// judgeState judges the jobs after an entry, on the first device that applies it.
func (w *queueWorld) judgeState(d *lockDevice, e raft.Entry, _ []byte) {
	if e.Index <= w.judged {
		return
	}
	w.judged = e.Index
	failed, _ := d.queues.List(queueName, queue.Failed, 0, -1)
	for _, j := range failed {
		w.isSetAside(w.recordOf(&j))
	}
	running, _ := d.queues.List(queueName, queue.Running, 0, -1)
	taken := slices.DeleteFunc(running, func(j queue.Job) bool { return j.Receipt != e.Index })
	if len(taken) == 0 {
		return
	}
	w.judgeBatch(taken)
	all, _ := d.queues.List(queueName, 0, 0, -1)
	for _, older := range all {
		for _, j := range taken {
			if older.Receipt != e.Index && w.isOlder(&older, &j) && !w.mayOvertake(&j, &older, e.Time) {
				w.violate("no job overtakes an older one, unless its worker is alive", "%+v overtakes %+v", j, older)
			}
		}
	}
}

// judgeBatch judges the jobs of one take.
func (w *queueWorld) judgeBatch(taken []queue.Job) {
	isBatch := len(taken) > 1
	if isBatch {
		w.counts.Batches++
	}
	for i, j := range taken {
		r := w.recordOf(&j)
		if r.batched {
			w.counts.BrokenUp++
		}
		mustBeAlone := r.batched || r.put.Ordered || r.hasDeadline() || r.put.Attempts == 1
		switch {
		case isBatch && mustBeAlone:
			w.violate("a job comes alone after a batch, or if its options demand that", "%+v", r)
		case r.batched && j.Failures > 0:
			w.violate("a batch counts against no job", "%+v", j)
		case i > 0 && w.isOlder(&j, &taken[i-1]):
			w.violate("a batch is in order", "%+v follows %+v", j, taken[i-1])
		}
		r.batched = isBatch
	}
}

// isOlder goes by the order of the puts, in which a job for later stands at its time.
func (w *queueWorld) isOlder(j, than *queue.Job) bool {
	if w.recordOf(j).put.After+w.recordOf(than).put.After == 0 || j.Since == than.Since {
		return j.ID < than.ID
	}
	return j.Since < than.Since
}

func (w *queueWorld) isSetAside(r *jobRecord) {
	r.setAside = true
	if mustRun := r.tracked && r.put.Within == 0; mustRun && !r.begun {
		w.violate("no job is set aside without having run", "%+v", r)
	}
}

// patientAttempts is how often a job is interrupted before it pauses as after a failure.
const patientAttempts = 10

func (w *queueWorld) mayOvertake(j, older *queue.Job, now raft.Time) bool {
	r := w.recordOf(older)
	switch {
	case older.State == queue.Failed:
		return true
	case older.State == queue.Scheduled:
		return now < older.Due
	case r.put.Ordered:
		return false
	case older.State == queue.Running:
		w.counts.Beside++
		return w.lives[older.Token].heard >= max(w.recordOf(j).putAt, w.lives[j.Token].opened)
	}
	return r.failed || older.Attempts > patientAttempts
}

// worksAlone judges a worker whose lease has just been renewed.
func (w *queueWorld) worksAlone(p *queueWorker) {
	for _, other := range w.workers {
		if other != p && p.works() && other.works() && slices.ContainsFunc(other.jobs, p.has) {
			w.violate("a job has one worker at a time", "%+v on %v, and %+v on %v", p.jobs, p.n, other.jobs, other.n)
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

// undone returns an acknowledged good job that no worker has finished, or nil.
func (w *queueWorld) undone() *jobRecord {
	for _, r := range w.jobs {
		if r.acked && !r.worked && !r.bad {
			return r
		}
	}
	return nil
}
