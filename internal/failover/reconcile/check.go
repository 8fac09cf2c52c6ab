package reconcile

import (
	"fmt"
	"slices"
	"time"
)

// Package lease runs --check only while all parts serve. While a part is broken, the check shows whether the service
// can do without that part, so Decide then runs the check itself, at the same pace.

const (
	checkEvery = 10 * time.Second
	// checkFailures is the number of failed checks in a row that restarts the whole service.
	checkFailures = 3
)

// tendCheck runs --check while a part is broken, and ends the run if the check keeps failing.
func (d *decision) tendCheck() {
	r := &d.mem.run
	for _, p := range d.parts {
		// A part that has started less than checkEvery ago may have started after the check that has passed.
		if d.ServiceHealthy && d.Now-p.note.restarts.since >= checkEvery {
			p.note.CheckPassed = true
		}
	}
	// While a person is at work, a failing check must not move the service (rule 2).
	if d.ServiceHealthy || d.personIsAtWork() {
		r.failedChecks = 0
		return
	}
	if !d.HasCheck || !d.anyPart(broken) {
		return
	}
	if result, found := d.result(isVerb(Check)); found && !result.Dropped {
		d.noteCheck(result.Err)
	}
	if d.reachedOrWakeAt(r.nextCheck) {
		d.try(Action{Verb: Check})
	}
}

func (d *decision) noteCheck(err error) {
	r := &d.mem.run
	r.nextCheck = d.Now + checkEvery
	if err == nil {
		r.failedChecks = 0
		for _, p := range d.parts {
			p.note.CheckPassed = true
		}
		return
	}
	r.failedChecks++
	if r.failedChecks >= checkFailures && !d.anyPart(d.excusesCheck) {
		d.escalate(fmt.Errorf("the health check failed: %w; %s", err, d.plan.Status.Detail), checkFailures*checkEvery)
	}
}

// excusesCheck reports whether the check may be failing only because this part, which works, has not finished its
// start. A part that restarts together with a broken part is no excuse, because it would never finish its start.
func (d *decision) excusesCheck(p *part) bool {
	takesAlong := func(other *part) bool { return broken(other) && slices.Contains(other.RestartsAlong, p.Name) }
	switch {
	case !d.works(p), d.anyPart(takesAlong):
		return false
	case p.Work == Awaited, !p.State.Active():
		return true
	}
	return !p.note.CheckPassed && d.inGrace(p)
}
