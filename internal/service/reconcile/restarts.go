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
	// The whole service restarts when a part ends after restartsAlone restarts, and minLoop after its first end.
	restartsAlone = 3
	minLoop       = 10 * time.Second
	// A part that has ended again and again has recovered after twice its last run, and after minRecovery.
	minRecovery = 3 * time.Second

	// startGrace is the time that a slow start gets.
	startGrace = 2 * time.Minute
	// migrationTime is the time after a person's start in which the crash loop of one part ends no other.
	migrationTime = time.Hour
)

// runHistory has the times of one run. Each is 0 before it has come.
type runHistory struct {
	began       time.Duration
	paused      time.Duration // last; health checks fail in a pause
	attended    time.Duration // a part has last waited for a person, or a loose one has had its first start
	unpublished error         // of its last Publish
	failed      bool          // so that the next run is Retried
}

// history is that of one part in one run, since a person's last command for it.
type history struct {
	begun     bool
	byHand    bool
	restarted bool
	wasUp     bool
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

func (d *decision) noteAttention(p *part) {
	h := p.note.history
	firstStart := !h.restarted && h.since == d.Now
	mayMigrate := p.Loose && firstStart
	if mayMigrate || d.awaitsPerson(p) {
		d.m.run.attended = d.Now
	}
	d.plan.Status.Patient = d.plan.Status.Patient || d.patient(p)
}

// patient reports whether a part may take any time to become healthy, as for a migration.
func (d *decision) patient(p *part) bool {
	h := p.note.history
	startedHere := h.byHand && d.stays(p)
	byPerson := p.Loose || startedHere
	return byPerson && !h.restarted
}

// hangs is for a part that is Unhealthy.
func (d *decision) hangs(p *part) bool {
	h := p.note.history
	switch {
	case d.outdated(p):
		return false
	case d.patient(p) && !h.wasUp:
		return false
	case h.due != 0:
		return true
	case h.upSince == 0 && !d.reached(h.since+startGrace):
		return false
	}
	return d.m.run.paused == 0 || d.reached(d.m.run.paused+startGrace)
}

func (d *decision) tendUp(p *part) {
	h := &p.note.history
	h.wasUp = true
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

// endures reports whether a restart of the whole service would be against a person, or only interrupt what works.
func (d *decision) endures(p *part) bool {
	if d.some(d.onTrial) || d.some(d.awaitsPerson) {
		return true
	}
	othersWork := d.some(func(other *part) bool {
		if other == p {
			return false
		}
		works := other.note.history.begun && other.note.history.trouble != Failing
		return works && other.needsProcess()
	})
	if !othersWork {
		return false
	}
	mayMigrate := d.m.run.attended != 0 && d.Now-d.m.run.attended < migrationTime
	futile := d.m.Retried && !d.CanMove
	return mayMigrate || futile
}

func (p *part) needsProcess() bool { return !p.note.Done && p.State != Idle }

// tendRefusal is for a part that cannot be started at all.
func (d *decision) tendRefusal(p *part) {
	h := &p.note.history
	if h.due == 0 {
		if !d.endures(p) {
			d.m.run.failed = true
			d.report(p, Crashed, Failing, h.refusal.err.Error())
			d.end(Ending{Err: h.refusal.err})
			return
		}
		h.begun = false
		h.trouble = Failing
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
		if h.endured = d.endures(p); !h.endured {
			d.m.run.failed = !d.m.Retried
			d.end(Ending{Err: errors.New(h.cause), Restarts: restartsAlone, Looped: d.Now - h.loopSince})
		}
	}
}

// excused reports whether a part may have ended because another one is not up. Without edgeraft, only a part with a
// policy could work that way, unless a person has stopped the other one.
func (d *decision) excused(p *part) bool {
	switch {
	case d.some(d.awaitsPerson):
		return true
	case len(d.parts) == 1 || d.m.Retried: // a second grace would only delay the move to a standby
		return false
	case p.note.history.proven || p.State == Unhealthy:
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
	if again || p.State == Unhealthy {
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
