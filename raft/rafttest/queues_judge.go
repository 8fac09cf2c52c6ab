package rafttest

import (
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

	id       uint64
	acked    bool
	receipt  raft.Index // of the newest attempt
	attempts uint32
	worked   bool // a worker has finished it, whether or not the cluster has heard that
	doneAt   Time // when the cluster first acknowledged that; 0: not yet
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

// begins judges the two times of a job by the clock of the world.
func (w *queueWorld) begins(j *queue.Job) {
	r := w.recordOf(j)
	r.begun = true
	due := r.putAt + Time(r.put.After)
	if r.put.After != 0 {
		w.counts.Scheduled++
	}
	if w.clock.now < due {
		w.violate("no job begins early", "%+v", r)
	}
	if r.put.Within == 0 || r.setAside {
		return
	}
	w.counts.InTime++
	if w.clock.now > due+Time(r.put.Within) {
		w.violate("no job begins late", "%+v", r)
	}
}

// judgeState judges the jobs after an entry, on the first device that applies it.
func (w *queueWorld) judgeState(d *lockDevice, e raft.Entry) {
	if e.Index <= w.judged {
		return
	}
	w.judged = e.Index
	failed, _ := d.queues.List(queueName, queue.Failed, 0, -1)
	for _, j := range failed {
		w.isSetAside(w.recordOf(&j))
	}
	running, _ := d.queues.List(queueName, queue.Running, 0, -1)
	i := slices.IndexFunc(running, func(j queue.Job) bool { return j.Receipt == e.Index })
	if i < 0 {
		return
	}
	all, _ := d.queues.List(queueName, 0, 0, -1)
	for _, older := range all {
		if w.isOlder(&older, &running[i]) && !w.mayOvertake(&running[i], &older, e.Time) {
			w.violate("no job overtakes an older one, unless its worker is alive", "%+v overtakes %+v", running[i], older)
		}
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
