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
	// maxSigns keeps an Alive within the least limit that a cluster may have for its commands.
	maxSigns = 32
)

// Witness is what one agent has seen of the workers on its device. It tells the cluster only what a decision needs.
// Any goroutine may call its methods.
type Witness struct {
	app   *App                      // its mu guards the maps, which Reports clears of the locks that have ended
	heard map[raft.Index]raft.Index // by token, as in a Sign
	hands map[worker]hand
}

// hand is the attempt that a worker has been sent.
type hand struct {
	receipt raft.Index
	begun   bool // the worker has called since
}

// NewWitness returns the Witness of an agent that has just started.
func NewWitness(app *App) *Witness {
	return &Witness{app: app, heard: map[raft.Index]raft.Index{}, hands: map[worker]hand{}}
}

// Hear notes a call from the holder of a lock, which has arrived after the entry applied. It reports whether that
// program has a job.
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
		if h, sent := w.hands[who]; sent {
			h.begun = true
			w.hands[who] = h
		}
	}
	return busy
}

// Asks notes that a worker asks for a job, and so has none in hand. Call it before Hear.
func (w *Witness) Asks(queue string, token raft.Index) {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	delete(w.hands, worker{queue, token})
}

// Sends notes that the worker of a running job gets it, or has it. The job has begun with the worker's next call.
func (w *Witness) Sends(j Job) {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	if w.hands[j.worker()].receipt != j.Receipt {
		w.hands[j.worker()] = hand{receipt: j.Receipt}
	}
}

// Prospect is App.Prospect, and the command that takes a job.
func (w *Witness) Prospect(queue string, held lock.Held, now raft.Time) (Prospect, Command) {
	p := w.app.Prospect(queue, held.Token, now)
	take := Command{Kind: Take, Queue: queue, Lock: held.Name, Token: held.Token}
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	if w.app.isTracked() {
		take.Heard = w.heard[held.Token]
	}
	if take.Heard < p.proof {
		p.Ready = min(p.Ready, 1) // the workers ahead have been silent for as long, so only one of their takes succeeds
	}
	return p, take
}

// Awaits reports whether an idle worker waits for a new call from the worker of a running job.
func (w *Witness) Awaits(j Job, now raft.Time) bool {
	w.app.mu.Lock()
	defer w.app.mu.Unlock()
	r := w.app.crews.record(j.worker())
	r.Heard = max(r.Heard, w.heard[j.Token])
	return w.app.demand(j.Queue, now).doubts(j, r)
}

// Reports returns the commands that the agent should propose now. It should ask again after a change, after Hear has
// found a busy worker, and at the time next, unless that is 0.
func (w *Witness) Reports(now raft.Time) (commands []Command, next raft.Time, changed <-chan struct{}) {
	a := w.app
	a.mu.Lock()
	defer a.mu.Unlock()
	w.forgetEnded()
	if !a.isTracked() || len(w.heard) == 0 {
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

// Parting returns what the cluster must know before a program releases its lock: which of its jobs have begun.
func (w *Witness) Parting(token raft.Index) (commands []Command) {
	a := w.app
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, who := range a.crews.under(token) {
		if j, busy := a.jobs.runningUnder(who.queue, token); busy && w.hasBegun(j) {
			commands = append(commands, Command{Kind: Alive, Queue: j.Queue, Signs: []Sign{{Token: token, Begun: j.Receipt}}})
		}
	}
	return commands
}

func (w *Witness) hasBegun(j Job) bool {
	h := w.hands[j.worker()]
	return h.receipt == j.Receipt && h.begun
}

// signs returns what the cluster needs to know of the workers of one queue, and when that may change by time alone.
func (w *Witness) signs(queue string, now raft.Time) (signs []Sign, next raft.Time) {
	a := w.app
	running := a.jobs.queues[queue].firstRunning()
	if len(running) == 0 {
		return nil, 0
	}
	demand := a.demand(queue, now)
	next = demand.lapses
	for _, j := range a.jobs.at(queue, running...) {
		r := a.crews.record(j.worker())
		s := Sign{Token: j.Token, Heard: w.heard[j.Token], Begun: r.Begun}
		if w.hasBegun(j) {
			s.Begun = j.Receipt
		}
		switch due := j.reportDue(r); {
		case demand.doubts(j, r) && s.Heard >= demand.proof:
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

// reportDue returns when the cluster should know that a job has begun. That cannot wait if the job has been lost
// before, since it may take its device down, or if it has only one attempt.
func (j Job) reportDue(r record) raft.Time {
	if j.Returns > 0 || j.MaxFailures == 1 {
		return 0
	}
	return r.Active + reportAfter
}

func (w *Witness) forgetEnded() {
	held := map[raft.Index]bool{}
	for _, l := range w.app.locks.Locks() {
		held[l.Token] = l.Owner != ""
	}
	maps.DeleteFunc(w.heard, func(token, _ raft.Index) bool { return !held[token] })
	maps.DeleteFunc(w.hands, func(who worker, _ hand) bool {
		_, busy := w.app.jobs.queues[who.queue].runningUnder(who.token)
		return !busy
	})
}
