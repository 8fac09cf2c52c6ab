package reconcile

import (
	"fmt"
	"slices"
	"time"
)

// Package lease runs --check only while all parts serve. Beside a broken part the check tells whether the service can
// do without that part, so Decide runs it then, at the same pace.

const (
	checkEvery    = 10 * time.Second
	checkFailures = 3 // in a row
)

// tendCheck ends a service of which a part is broken, and whose --check fails.
func (d *decision) tendCheck() {
	r := &d.m.run
	for _, p := range d.parts {
		// A younger start may have come after the last check.
		if h := &p.note.history; d.Healthy && d.Now-h.since >= checkEvery {
			h.checked = true
		}
	}
	if d.Healthy || d.attended() {
		r.failedChecks = 0
		return
	}
	if !d.HasCheck || !d.some(broken) {
		return
	}
	if result, found := d.result(is(Check)); found && !result.Dropped {
		d.noteCheck(result.Err)
	}
	if d.reached(r.nextCheck) {
		d.try(Action{Verb: Check})
	}
}

func (d *decision) noteCheck(err error) {
	r := &d.m.run
	r.nextCheck = d.Now + checkEvery
	if err == nil {
		r.failedChecks = 0
		for _, p := range d.parts {
			p.note.history.checked = true
		}
		return
	}
	r.failedChecks++
	if r.failedChecks >= checkFailures && !d.some(d.excusesCheck) {
		d.escalate(fmt.Errorf("the health check failed: %w; %s", err, d.plan.Status.Detail), checkFailures*checkEvery)
	}
}

// excusesCheck reports whether the check may fail only because a part that works has not finished its start. A part
// that restarts with a broken one would never finish it.
func (d *decision) excusesCheck(p *part) bool {
	h := p.note.history
	takesAlong := func(other *part) bool { return broken(other) && slices.Contains(other.Takes, p.Name) }
	switch {
	case !d.works(p), d.some(takesAlong):
		return false
	case p.Work == Awaited, !p.State.Active():
		return true
	}
	return !h.checked && d.inGrace(p)
}
