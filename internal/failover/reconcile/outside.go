package reconcile

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// This file has rule 6. `docker compose up -d` makes containers that start without the lease. They may be migrating the
// data when they are found, so the last holder keeps them for its next run.

// earlyFor is the time for which they wait for that run.
const earlyFor = 10 * time.Minute

// The reasons why they are stopped, beside Facts.Barred.
var (
	ErrStandby = errors.New("this device is a standby")
	errNoRun   = errors.New("this device has not got the lock in time")
	errHalted  = errors.New("the service is stopped")
)

// standBy decides between two runs.
func (d *decision) standBy() {
	d.forgetRun()
	if i := slices.IndexFunc(d.parts, isUnknown); i >= 0 {
		d.plan.Early = d.m.EarlySince != 0
		if d.Role == Preparing {
			d.end(Ending{Err: errors.New(d.parts[i].Words)})
		}
		return
	}
	d.m.Stage = Opening // only now have all stops of the last run been seen
	early := d.some(func(p *part) bool { return p.note.Early })
	if !early {
		d.m.EarlySince = 0
	}
	switch {
	case early:
		d.m.EarlySince = cmp.Or(d.m.EarlySince, d.Now)
		if why := d.obstacle(); why != nil {
			d.confine(why)
		} else {
			d.keepForRun()
		}
	case d.some(isLoose) && !d.justBooted():
		d.confine(nil)
	}
	if d.Role == Preparing {
		d.prepare()
	}
}

// justBooted is true while no run can begin yet, and a person may be at work.
func (d *decision) justBooted() bool {
	unheard := d.Cluster == nil && d.Role == Down
	return unheard && !d.some(func(p *part) bool { return p.State.Active() })
}

func (d *decision) forgetRun() {
	if d.m.run.began != 0 {
		d.m.Retried = d.m.run.failed
	}
	d.m.run = runHistory{}
	for _, p := range d.parts {
		if !p.note.Early {
			p.note.Rollback = false
			p.note.history = history{}
		}
	}
}

// obstacle returns the reason why no run will continue the containers.
func (d *decision) obstacle() error {
	stoppedSince := d.m.Halted && !d.m.Waking
	switch {
	case d.Barred != nil:
		return d.Barred
	case d.m.Turn == 0:
		return ErrStandby
	case stoppedSince && d.some(func(p *part) bool { return p.note.Early && p.State.Active() }):
		return errHalted
	case d.reached(d.m.EarlySince + earlyFor):
		return errNoRun
	}
	return nil
}

func (d *decision) keepForRun() {
	d.cancel(Verb.Makes)
	d.plan.Early = d.m.Waking || !d.m.Halted // `docker compose create` starts nothing
	wakes := d.m.Waking && d.Cluster != nil
	if wakes {
		d.try(Action{Verb: Wake})
	}
	for _, p := range d.containers() {
		if p.note.Early && p.State.Active() {
			p.note.Explained = false
		}
		unasked := !p.note.Early && !p.note.Asked
		if wakes && unasked { // so `service stop` stands
			d.stop(p, NotMade)
		}
	}
}

// confine replaces the loose containers by stopped ones with the same images. why is nil for those of an earlier run.
func (d *decision) confine(why error) {
	if d.doing(Verb.Makes) || !d.reached(d.m.notBefore[Confine]) {
		return
	}
	for _, p := range d.containers() {
		p.note.Explained = true
		p.note.Early = false
	}
	d.m.Waking = false
	d.plan.Recount = d.plan.Recount || why != nil // those containers have changed the files
	d.do(Action{Verb: Confine, Why: why})
}

// prepare makes this device the last holder once nothing is left of its time as a standby.
func (d *decision) prepare() {
	confined, _ := d.result(is(Confine))
	_, unfit := d.chooseImages()
	switch {
	case d.doing(Verb.Makes):
	case d.plan.Early:
		d.plan.Ready = true
	case confined.Err != nil:
		d.end(Ending{Err: confined.Err})
	case d.some(isLoose):
	case unfit != nil:
		d.end(Ending{Err: unfit})
	default:
		d.plan.Ready = true
	}
	if d.plan.Ready {
		d.m.Turn = d.Token
	}
}
