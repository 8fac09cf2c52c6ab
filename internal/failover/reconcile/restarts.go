package reconcile

import (
	"cmp"
	"errors"
	"time"
)

const (
	// The pause before the restart of a part is the delay of its policy, up to maxDelay. While the part keeps ending
	// within steadyRun, the pause is at least a backoff that doubles from firstBackoff to maxBackoff. In a crash loop
	// that is tolerated, the backoff goes on up to maxDelay.
	maxDelay     = time.Minute
	firstBackoff = 100 * time.Millisecond
	maxBackoff   = 5 * time.Second
	// plainDelay is the pause for a part without a restart policy.
	plainDelay = time.Second

	// steadyRun is the time after which a start counts as a success, as in Docker.
	steadyRun = 10 * time.Second
	// forgetFailuresAfter is the length of a run that clears the earlier failures of a part.
	forgetFailuresAfter = 10 * time.Minute
	// A part is in a crash loop if it ends again after maxPartRestarts restarts, and at least minLoop after its first
	// end.
	maxPartRestarts = 3
	minLoop         = 10 * time.Second
	// A part that has ended repeatedly has recovered when it has been up for twice its last run, but for at least
	// minRecovery and at most twice steadyRun.
	minRecovery = 3 * time.Second

	// startGrace is the time that a slow start gets.
	startGrace = 2 * time.Minute
)

// runState is the state of one run. forgetRun clears it between two runs. A time is 0 until it has come.
type runState struct {
	began time.Duration
	// paused is the last time at which the run was paused.
	paused time.Duration
	// publishErr is the error of the last Publish, or nil.
	publishErr error
	// retriesNext means that this run ends by a failure, so that the next run counts as Retried.
	retriesNext bool

	nextCheck time.Duration
	// failedChecks counts the failures of --check in a row.
	failedChecks int
}

// restartState is what is known about the starts and ends of one part in one run. A person's start or stop of the part
// resets it.
type restartState struct {
	// started means that the part has started in this run, so that its next start is a restart.
	started bool
	// byHand means that a person has started the part.
	byHand bool
	// restarted means that edgeraft's last action for the part was a Restart.
	restarted bool
	// idle means that the part was Idle when it was last up.
	idle bool
	// since is the time of the part's last start, or of the stop that has given it a hold.
	since time.Duration
	// upSince is since when the part has been up, or 0 if it has not been up since its last start.
	upSince time.Duration
	refusal refusal

	// restartAt is the time of the planned restart, or 0.
	restartAt time.Duration
	// periodic means that the part rests between two rounds of work, which is no failure.
	periodic bool
	// hadSteadyRun means that the part has once been up for steadyRun.
	hadSteadyRun bool
	// ends counts the part's ends since loopSince.
	ends      int
	loopSince time.Duration
	backoff   time.Duration
	// tolerated means that the part's crash loop does not restart the whole service.
	tolerated bool
	// lastRun is how long the part was up before its last end.
	lastRun time.Duration
	// endStanding is the standing that the last end has given the part. It is Serving after a single end, and once the
	// part has recovered.
	endStanding Standing
	// cause describes the last end.
	cause string
}

// refusal is the failure of the last Start or Restart of a part.
type refusal struct {
	err  error
	verb Verb
}

func (rs *restartState) begin(now time.Duration) {
	rs.started = true
	rs.since = now
	rs.upSince = 0
	rs.restartAt = 0
	rs.refusal = refusal{}
}

func (rs *restartState) launch(verb Verb) {
	rs.restarted = verb == Restart
	rs.restartAt = 0
	rs.refusal = refusal{}
}

// hasUnlimitedGrace reports whether a part may take any time to become healthy. A part that a person has started, or
// that an Upgrade has made, may be migrating the data, and a restart would interrupt that.
func (d *decision) hasUnlimitedGrace(p *part) bool {
	rs := p.note.restarts
	startedHere := rs.byHand && d.commandKeepsServiceHere(p)
	byPerson := p.Loose || startedHere
	return byPerson && !rs.restarted
}

// inGrace reports whether the last start of a part may still be under way.
func (d *decision) inGrace(p *part) bool {
	return d.hasUnlimitedGrace(p) || !d.reachedOrWakeAt(p.note.restarts.since+startGrace)
}

// hangs reports whether a part that is Unhealthy or Stranded is to be restarted.
func (d *decision) hangs(p *part) bool {
	rs := p.note.restarts
	switch {
	// An outdated part could not start again, so it is left running.
	case d.outdated(p):
		return false
	case rs.restartAt != 0:
		return true
	// A part that was up and has got worse skips the next case. Only a recent pause can excuse it.
	case rs.upSince != 0:
	case p.State == Unhealthy, d.inGrace(p):
		// The part has never been up. An unhealthy part is left to neverHealthy, and a stranded one gets its grace.
		return false
	}
	// Health checks fail during a pause, so the part gets a new grace after one.
	return d.mem.run.paused == 0 || d.reachedOrWakeAt(d.mem.run.paused+startGrace)
}

// neverHealthy reports whether a part has failed its own health check ever since its start, beyond its grace. The check
// itself may be at fault, so the part keeps running, as it does under Docker.
func (d *decision) neverHealthy(p *part) bool {
	rs := p.note.restarts
	neverUp := rs.upSince == 0 && rs.restartAt == 0
	runsOn := p.State == Unhealthy && p.Work != Awaited
	return neverUp && runsOn && !d.inGrace(p)
}

func (d *decision) tendNeverHealthy(p *part) {
	p.note.Unsteady = false
	p.note.restarts.endStanding = Serving
	d.plan.NeverHealthy = append(d.plan.NeverHealthy, p.Key)
}

func (d *decision) tendUp(p *part) {
	rs := &p.note.restarts
	rs.idle = p.State == Idle
	rs.upSince = cmp.Or(rs.upSince, d.Now)
	rs.restartAt = 0
	rs.periodic = false
	rs.refusal = refusal{}
	if p.Work == Awaited {
		// Only the end of a job shows whether it has worked.
		return
	}
	if p.note.Unsteady && d.reachedOrWakeAt(rs.upSince+steadyRun) {
		p.note.Unsteady = false
	}
	if rs.endStanding != Serving && d.reachedOrWakeAt(rs.upSince+max(2*min(rs.lastRun, steadyRun), minRecovery)) {
		rs.endStanding = Serving
	}
	if rs.endStanding != Serving {
		d.tellTrouble(p)
	}
}

// staysForRepair reports whether the failures of a part are left to the person who has started it (rule 2). A standby
// would hide the person's mistake, and run with the old settings.
func (d *decision) staysForRepair(p *part) bool {
	tried := p.note.Unsteady && !p.note.Done
	return tried && d.commandKeepsServiceHere(p)
}

// personIsAtWork reports whether a part waits for a person, or has not run steadily since a person started it.
func (d *decision) personIsAtWork() bool {
	return d.anyPart(d.staysForRepair) || d.anyPart(d.awaitsPerson)
}

// toleratesFailure reports whether a failing part must not restart the whole service, because that would work against a
// person or interrupt a part that works.
func (d *decision) toleratesFailure() bool { return d.personIsAtWork() || d.anyPart(d.works) }

// works reports whether a part runs or will run, and is not failing. A part that has yet to start works only if the
// part for which it waits does.
func (d *decision) works(p *part) bool {
	rs := p.note.restarts
	if rs.endStanding == Failing || !d.willRun(p) {
		return false
	}
	if before := d.awaitedPart(p); before != nil && !rs.started {
		return d.works(before)
	}
	return true
}

// keepsFailing reports whether a part is broken, or has ended more often than maxPartRestarts. Ends that are excused
// count too.
func keepsFailing(p *part) bool { return broken(p) || p.note.restarts.ends > maxPartRestarts }

// broken reports whether a part keeps failing while the service stays on this device.
func broken(p *part) bool { return p.note.restarts.tolerated && p.note.restarts.endStanding == Failing }

// tendRefusal handles a part whose start has failed before its program began. Such a part is broken at once.
func (d *decision) tendRefusal(p *part) {
	rs := &p.note.restarts
	if rs.restartAt == 0 {
		rs.endStanding = Failing
		if rs.tolerated = d.toleratesFailure(); !rs.tolerated {
			d.mem.run.retriesNext = true
			d.report(p, Crashed, Failing, rs.refusal.err.Error())
			d.end(Ending{Err: rs.refusal.err})
			return
		}
		// The next try must be a Start again, which unlike a Restart waits for the part's needs.
		rs.started = false
		rs.cause = rs.refusal.err.Error()
		rs.backoff = min(max(2*rs.backoff, plainDelay), maxDelay)
		rs.restartAt = d.Now + rs.backoff
		d.log("%s; the other parts keep running, and the next start is in %v", rs.cause, rs.backoff)
	}
	if d.reachedOrWakeAt(rs.restartAt) {
		d.launch(Start, p)
		return
	}
	d.tellTrouble(p)
}

// tendCrash restarts a part that has run, and has now ended or hangs.
func (d *decision) tendCrash(p *part) {
	rs := &p.note.restarts
	if rs.restartAt == 0 {
		d.noteCrash(p)
	}
	switch {
	case d.reachedOrWakeAt(rs.restartAt):
		d.log("%s; it starts again", rs.cause)
		d.launch(Restart, p)
	case !rs.periodic:
		d.tellTrouble(p)
	}
}

// noteCrash sets the time of a part's restart. If the part is in a crash loop that is not tolerated, it ends the run.
func (d *decision) noteCrash(p *part) {
	rs := &p.note.restarts
	rs.cause = p.Sentence()
	if rs.refusal.err != nil {
		rs.cause = rs.refusal.err.Error()
	} else if p.State == Interrupted {
		// systemd has stopped the unit along with another one, so the end does not count against it.
		rs.restartAt = d.Now + plainDelay
		return
	}
	d.plan.JustFailed = append(d.plan.JustFailed, p.Part)
	rs.countEnd(p.Part, d.Now)
	switch {
	case rs.periodic:
		p.note.Unsteady = false
	case d.crashIsExcused(p):
		rs.endStanding = Starting
	case rs.ends > maxPartRestarts && d.Now-rs.loopSince >= minLoop:
		rs.endStanding = Failing
		if rs.tolerated = d.toleratesFailure(); !rs.tolerated {
			d.escalate(errors.New(rs.cause), d.Now-rs.loopSince)
		}
	}
}

// escalate ends the run, so that the whole service restarts. At the second escalation in a row, package lease leaves
// the service to a standby.
func (d *decision) escalate(cause error, looped time.Duration) {
	// After a second escalation the count begins again, so that a later run on this device gets its grace.
	d.mem.run.retriesNext = !d.mem.Retried
	d.end(Ending{Err: cause, Restarts: maxPartRestarts, Looped: looped})
}

// crashIsExcused reports whether a part may have ended only because another part is not up, like an app that exits
// until its database answers. On a plain device, only a part with a restart policy could work that way. While a part
// waits for a person, all crashes are excused.
func (d *decision) crashIsExcused(p *part) bool {
	switch {
	case d.anyPart(d.awaitsPerson):
		return true
	// A second grace after the restart of the whole service would only delay the move to a standby.
	case len(d.parts) == 1 || d.mem.Retried:
		return false
	case p.note.restarts.hadSteadyRun || p.State.hung():
		return false
	}
	return p.Policy.Restarts && d.Now-d.mem.run.began < startGrace
}

// countEnd counts an end of the part, and plans its restart.
func (rs *restartState) countEnd(p Part, now time.Duration) {
	rs.lastRun = now - cmp.Or(rs.upSince, now)
	rs.upSince = 0
	rs.endStanding = Serving
	clean := p.State == Ended && p.Exit == Success
	// Some programs do one round of work, end, and leave the next round to their restart policy.
	paced := rs.lastRun >= minRecovery || p.Policy.Delay >= steadyRun
	repeats := clean && p.Policy.Always
	if rs.periodic = repeats && paced; rs.periodic {
		rs.ends = 0
		rs.restartAt = now + p.Policy.Delay
		return
	}
	steady := rs.lastRun >= steadyRun
	if steady {
		// A clean end after a steady run is how many programs restart themselves. Quick ends before the first steady
		// run are forgotten too, because the part may only have been waiting for another part.
		fresh := clean || !rs.hadSteadyRun
		if fresh || rs.lastRun >= forgetFailuresAfter {
			rs.ends = 0
		}
		rs.hadSteadyRun = true
		rs.backoff = 0
	}
	if rs.ends == 0 {
		rs.loopSince = now
		rs.tolerated = false
	}
	rs.ends++
	again := rs.ends > 1 && !steady
	if again || p.State.hung() {
		rs.endStanding = Failing
	}
	rs.restartAt = now + rs.nextPause(p.Policy)
}

func (rs *restartState) nextPause(policy Policy) time.Duration {
	rs.backoff = min(max(2*rs.backoff, firstBackoff), maxDelay)
	if !rs.tolerated {
		rs.backoff = min(rs.backoff, maxBackoff)
	}
	if policy.Restarts {
		return max(min(policy.Delay, maxDelay), rs.backoff)
	}
	return max(plainDelay, rs.backoff)
}
