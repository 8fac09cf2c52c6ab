package reconcile

import (
	"cmp"
	"errors"
	"time"
)

const (
	// The pause before the restart of a part is that of its policy, up to maxDelay. While the part keeps ending
	// within steadyRun, the pause is at least a backoff that doubles from firstBackoff to maxBackoff. In a crash
	// loop that is endured, it goes on to maxDelay.
	maxDelay     = time.Minute
	firstBackoff = 100 * time.Millisecond
	maxBackoff   = 5 * time.Second
	// plainDelay is the pause for a part without a policy.
	plainDelay = time.Second

	// steadyRun is the time after which a start has succeeded, as in Docker.
	steadyRun = 10 * time.Second
	// A part that has run for soundRun has no earlier failures.
	soundRun = 10 * time.Minute
	// A part is in a crash loop when it ends after restartsAlone restarts, and minLoop after its first end.
	restartsAlone = 3
	minLoop       = 10 * time.Second
	// A part that has ended again and again has recovered after twice its last run, and after minRecovery.
	minRecovery = 3 * time.Second

	// startGrace is the time that a slow start gets.
	startGrace = 2 * time.Minute
)

// runHistory has the times of one run. Each is 0 before it has come.
type runHistory struct {
	began       time.Duration
	paused      time.Duration // last; health checks fail in a pause
	unpublished error         // of its last Publish
	failed      bool          // so that the next run is Retried

	nextCheck    time.Duration
	failedChecks int // in a row
}

// history is that of one part in one run, since a person's last command for it.
type history struct {
	begun     bool
	byHand    bool
	restarted bool
	checked   bool          // --check has passed since its last start
	idle      bool          // when it was last up
	since     time.Duration // its last start, or its stop
	upSince   time.Duration // 0 if it has not been up since its last start
	refusal   refusal

	due       time.Duration // its restart, or 0
	periodic  bool          // it rests between two rounds of work
	proven    bool          // it has had a steady run
	ends      int           // since loopSince
	loopSince time.Duration
	backoff   time.Duration
	endured   bool // its crash loop does not restart the service
	lastRun   time.Duration
	trouble   Standing // from its last end until it has recovered
	cause     string   // of its last end
}

// refusal is the failure of the last action for a part.
type refusal struct {
	err  error
	verb Verb
}

func (h *history) begin(now time.Duration) {
	h.begun = true
	h.checked = false
	h.since = now
	h.upSince = 0
	h.due = 0
	h.refusal = refusal{}
}

func (h *history) launch(verb Verb) {
	h.restarted = verb == Restart
	h.due = 0
	h.refusal = refusal{}
}

// patient reports whether a part may take any time to become healthy, as for a migration.
func (d *decision) patient(p *part) bool {
	h := p.note.history
	startedHere := h.byHand && d.stays(p)
	byPerson := p.Loose || startedHere
	return byPerson && !h.restarted
}

// inGrace reports whether the last start of a part may still be under way.
func (d *decision) inGrace(p *part) bool {
	return d.patient(p) || !d.reached(p.note.history.since+startGrace)
}

// hangs is for a part that is Unhealthy or Stranded.
func (d *decision) hangs(p *part) bool {
	h := p.note.history
	switch {
	case d.outdated(p):
		return false
	case h.due != 0:
		return true
	case h.upSince != 0:
	case p.State == Unhealthy, d.inGrace(p):
		return false
	}
	return d.m.run.paused == 0 || d.reached(d.m.run.paused+startGrace)
}

// neverHealthy reports whether a part has failed its own health check ever since its start. The check itself may
// be at fault, so the part runs on, as it does under Docker.
func (d *decision) neverHealthy(p *part) bool {
	h := p.note.history
	neverUp := h.upSince == 0 && h.due == 0
	runsOn := p.State == Unhealthy && p.Work != Awaited
	return neverUp && runsOn && !d.inGrace(p)
}

func (d *decision) tendNeverHealthy(p *part) {
	p.note.Trial = false
	p.note.history.trouble = Serving
	d.plan.Unhealthy = append(d.plan.Unhealthy, p.Key)
}

func (d *decision) tendUp(p *part) {
	h := &p.note.history
	h.idle = p.State == Idle
	h.upSince = cmp.Or(h.upSince, d.Now)
	h.due = 0
	h.periodic = false
	h.refusal = refusal{}
	if p.Work == Awaited {
		return // only its end tells
	}
	if p.note.Trial && d.reached(h.upSince+steadyRun) {
		p.note.Trial = false
	}
	if h.trouble != Serving && d.reached(h.upSince+max(2*min(h.lastRun, steadyRun), minRecovery)) {
		h.trouble = Serving
	}
	if h.trouble != Serving {
		d.tellTrouble(p)
	}
}

// onTrial is rule 2: it reports whether the failures of a part are for the person who has started it.
func (d *decision) onTrial(p *part) bool {
	tried := p.note.Trial && !p.note.Done
	return tried && d.stays(p)
}

// attended reports whether a person is at work on the service.
func (d *decision) attended() bool { return d.some(d.onTrial) || d.some(d.awaitsPerson) }

// endures reports whether a restart of the whole service would be against a person, or interrupt a part that works.
func (d *decision) endures() bool { return d.attended() || d.some(d.works) }

// works also counts a part that has yet to start, unless it waits for a job that fails.
func (d *decision) works(p *part) bool {
	h := p.note.history
	if h.trouble == Failing || !d.comes(p) {
		return false
	}
	if before := d.predecessor(p); before != nil && !h.begun {
		return d.works(before)
	}
	return true
}

// keepsFailing also counts the ends that are excused.
func keepsFailing(p *part) bool { return broken(p) || p.note.history.ends > restartsAlone }

// broken reports whether a part keeps failing, while the service stays here.
func broken(p *part) bool { return p.note.history.endured && p.note.history.trouble == Failing }

// tendRefusal is for a part that cannot be started at all.
func (d *decision) tendRefusal(p *part) {
	h := &p.note.history
	if h.due == 0 {
		h.trouble = Failing
		if h.endured = d.endures(); !h.endured {
			d.m.run.failed = true
			d.report(p, Crashed, Failing, h.refusal.err.Error())
			d.end(Ending{Err: h.refusal.err})
			return
		}
		h.begun = false
		h.cause = h.refusal.err.Error()
		h.backoff = min(max(2*h.backoff, plainDelay), maxDelay)
		h.due = d.Now + h.backoff
		d.log("%s; the other parts keep running, and the next start is in %v", h.cause, h.backoff)
	}
	if d.reached(h.due) {
		d.launch(Start, p)
		return
	}
	d.tellTrouble(p)
}

// tendCrash is for a part that has run, and has ended or hangs.
func (d *decision) tendCrash(p *part) {
	h := &p.note.history
	if h.due == 0 {
		d.noteCrash(p)
	}
	switch {
	case d.reached(h.due):
		d.log("%s; it starts again", h.cause)
		d.launch(Restart, p)
	case !h.periodic:
		d.tellTrouble(p)
	}
}

// noteCrash sets the time of the restart, or ends the service.
func (d *decision) noteCrash(p *part) {
	h := &p.note.history
	h.cause = p.Sentence()
	if h.refusal.err != nil {
		h.cause = h.refusal.err.Error()
	} else if p.State == Interrupted {
		h.due = d.Now + plainDelay
		return
	}
	d.plan.Fallen = append(d.plan.Fallen, p.Part)
	h.count(p.Part, d.Now)
	switch {
	case h.periodic:
		p.note.Trial = false
	case d.excused(p):
		h.trouble = Starting
	case h.ends > restartsAlone && d.Now-h.loopSince >= minLoop:
		h.trouble = Failing
		if h.endured = d.endures(); !h.endured {
			d.escalate(errors.New(h.cause), d.Now-h.loopSince)
		}
	}
}

// escalate restarts the whole service. The second time in a row, package lease leaves it to a standby.
func (d *decision) escalate(cause error, looped time.Duration) {
	d.m.run.failed = !d.m.Retried
	d.end(Ending{Err: cause, Restarts: restartsAlone, Looped: looped})
}

// excused reports whether a part may have ended because another one is not up. Without edgeraft, only a part with a
// policy could work that way, unless a person has stopped the other one.
func (d *decision) excused(p *part) bool {
	switch {
	case d.some(d.awaitsPerson):
		return true
	case len(d.parts) == 1 || d.m.Retried: // a second grace would only delay the move to a standby
		return false
	case p.note.history.proven || p.State.hung():
		return false
	}
	return p.Policy.Restarts && d.Now-d.m.run.began < startGrace
}

// count adds an end to the history.
func (h *history) count(p Part, now time.Duration) {
	h.lastRun = now - cmp.Or(h.upSince, now)
	h.upSince = 0
	h.trouble = Serving
	clean := p.State == Ended && p.Exit == Success
	// Some programs do one round of work, end, and leave the next one to their policy.
	paced := h.lastRun >= minRecovery || p.Policy.Delay >= steadyRun
	repeats := clean && p.Policy.Always
	if h.periodic = repeats && paced; h.periodic {
		h.ends = 0
		h.due = now + p.Policy.Delay
		return
	}
	steady := h.lastRun >= steadyRun
	if steady {
		// A clean end after a steady run is how many programs restart themselves.
		fresh := clean || !h.proven
		if fresh || h.lastRun >= soundRun {
			h.ends = 0
		}
		h.proven = true
		h.backoff = 0
	}
	if h.ends == 0 {
		h.loopSince = now
		h.endured = false
	}
	h.ends++
	again := h.ends > 1 && !steady
	if again || p.State.hung() {
		h.trouble = Failing
	}
	h.due = now + h.nextPause(p.Policy)
}

func (h *history) nextPause(policy Policy) time.Duration {
	h.backoff = min(max(2*h.backoff, firstBackoff), maxDelay)
	if !h.endured {
		h.backoff = min(h.backoff, maxBackoff)
	}
	if policy.Restarts {
		return max(min(policy.Delay, maxDelay), h.backoff)
	}
	return max(plainDelay, h.backoff)
}
