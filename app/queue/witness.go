package queue

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// reportAfter is how long a job runs before the cluster is told that it has begun. Shorter jobs spare that write.
	reportAfter = raft.Time(1000)
	// maxSigns keeps an Alive within the lowest limit that a cluster may have for the size of a command.
	maxSigns = 32
)

// Witness records the calls of the workers on one device. Writing each call to the log would wear the cards, so the
// Witness reports a sign of life only when a decision of the cluster needs it. Any goroutine may call its methods.
type Witness struct {
	// The mutex of app guards both maps. Reports removes their outdated elements.
	app *App
	// heard has for each token the last entry that was applied before the holder's last call. See Sign.Heard.
	heard map[raft.Index]raft.Index
	// deliveries has the attempt that each worker was last sent. Sends sets an element, and Asks removes it.
	deliveries map[worker]delivery
}

// delivery is an attempt that the agent has sent to a worker.
type delivery struct {
	receipt raft.Index
	// begun is set by the worker's next call, which shows that the worker has survived until it had the job.
	begun bool
}

// NewWitness returns the Witness of an agent that has just started.
func NewWitness(app *App) *Witness {
	return &Witness{app: app, heard: map[raft.Index]raft.Index{}, deliveries: map[worker]delivery{}}
}

// Hear notes a call from the holder of a lock. applied is the last entry that was applied when the call arrived. Hear
// reports whether the holder has a job.
func (w *Witness) Hear(token, applied raft.Index) (busy bool) {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	w.heard[token] = max(w.heard[token], applied)
	for name, x := range w.app.jobs.queues {
		if _, has := x.runningUnder(token); !has {
			continue
		}
		busy = true
		who := worker{name, token}
		if h, sent := w.deliveries[who]; sent {
			h.begun = true
			w.deliveries[who] = h
		}
	}
	return busy
}

// Asks notes that a worker asks for a job, and so is not working on one. Call Asks before Hear, which would otherwise
// take the call as proof that a job has begun although its answer never arrived.
func (w *Witness) Asks(queue string, token raft.Index) {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	delete(w.deliveries, worker{queue, token})
}

// Sends notes that the agent sends a running job to its worker, or that the worker has the job already. The job counts
// as begun from the worker's next call.
func (w *Witness) Sends(j Job) {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	if w.deliveries[j.worker()].receipt != j.Receipt {
		w.deliveries[j.worker()] = delivery{receipt: j.Receipt}
	}
}

// Prospect returns App.Prospect for the holder of a lock, and the command with which that worker takes a job.
func (w *Witness) Prospect(queue string, held lock.Held, now raft.Time) (Prospect, Command) {
	p := w.app.Prospect(queue, held.Token, now)
	take := Command{Kind: Take, Queue: queue, Lock: held.Name, Token: held.Token}
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	if w.app.hasWorkerRules() {
		take.Heard = w.heard[held.Token]
	}
	if take.Heard < p.aliveAfter {
		// This worker has not called since the job became ready, and the idle workers ahead of it probably have not
		// either. Whichever of them takes a job blocks all newer jobs until it is heard. So only one take can succeed,
		// and the others should not be proposed.
		p.Ready = min(p.Ready, 1)
	}
	return p, take
}

// Awaits reports whether an idle worker waits for a new call from the worker of a running job.
func (w *Witness) Awaits(j Job, now raft.Time) bool {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	r := w.app.workers.record(j.worker())
	r.Heard = max(r.Heard, w.heard[j.Token])
	return w.app.combinedOffer(j.Queue, now).awaitsSign(j, r)
}

// Reports returns the commands that the agent should propose now. The agent should call Reports again when changed is
// closed, when Hear has found a busy worker, and at the time next, unless that is 0.
func (w *Witness) Reports(now raft.Time) (commands []Command, next raft.Time, changed <-chan struct{}) {
	a := w.app
	a.mu.Lock()
	defer a.mu.Unlock()
	w.forgetEnded()
	if !a.hasWorkerRules() || len(w.heard) == 0 {
		return nil, 0, a.nextChange()
	}
	for _, name := range a.jobs.names() {
		signs, at := w.signs(name, now)
		next = earliest(next, at)
		for some := range slices.Chunk(signs, maxSigns) {
			commands = append(commands, Command{Kind: Alive, Queue: name, Signs: some})
		}
	}
	return commands, next, a.nextChange()
}

// Parting returns the commands that must be committed before a program releases its lock. They say which of its jobs
// have begun. Without them, a job that makes its worker exit at once would never count as failed.
func (w *Witness) Parting(token raft.Index) (commands []Command) {
	a := w.app
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, who := range a.workers.ofLock(token) {
		if j, busy := a.jobs.runningUnder(who.queue, token); busy && w.hasBegun(j) {
			commands = append(commands, Command{Kind: Alive, Queue: j.Queue, Signs: []Sign{{Token: token, Begun: j.Receipt}}})
		}
	}
	return commands
}

func (w *Witness) hasBegun(j Job) bool {
	h := w.deliveries[j.worker()]
	return h.receipt == j.Receipt && h.begun
}

// signs returns the signs of life that the cluster needs from the workers of one queue, and the time at which that
// answer may change without any new entry or call.
func (w *Witness) signs(queue string, now raft.Time) (signs []Sign, next raft.Time) {
	a := w.app
	running := a.jobs.queues[queue].firstRunning()
	if len(running) == 0 {
		return nil, 0
	}
	offers := a.combinedOffer(queue, now)
	next = offers.changesAt
	for _, j := range a.jobs.at(queue, running...) {
		r := a.workers.record(j.worker())
		s := Sign{Token: j.Token, Heard: w.heard[j.Token], Begun: r.Begun}
		if w.hasBegun(j) {
			s.Begun = j.Receipt
		}
		switch due := j.reportDue(r); {
		case offers.awaitsSign(j, r) && s.Heard >= offers.aliveAfter:
			// An idle worker waits for exactly this sign, so it is reported at once.
			signs = append(signs, s)
		case s.Begun == r.Begun:
		case due <= now:
			signs = append(signs, s)
		default:
			next = earliest(next, due)
		}
	}
	return signs, next
}

// reportDue returns the time at which the cluster should learn that a job has begun. The report is due at once if the
// job has gone back before, since the job may take its device down. It is also due at once if the job has only one
// attempt, which a lost worker would otherwise not use up.
func (j Job) reportDue(r workerRecord) raft.Time {
	if j.Returns > 0 || j.MaxFailures == 1 {
		return 0
	}
	return r.LastActive + reportAfter
}

func (w *Witness) forgetEnded() {
	held := map[raft.Index]bool{}
	for _, l := range w.app.locks.Locks() {
		held[l.Token] = l.Owner != ""
	}
	maps.DeleteFunc(w.heard, func(token, _ raft.Index) bool { return !held[token] })
	maps.DeleteFunc(w.deliveries, func(who worker, _ delivery) bool {
		_, busy := w.app.jobs.queues[who.queue].runningUnder(who.token)
		return !busy
	})
}
