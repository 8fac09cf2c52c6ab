package reconcile

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// This file has rule 6. `docker compose up -d` makes containers that start without the lease. They may already be
// migrating the data when they are found, so the last holder keeps them frozen for its next run.

// earlyFor is how long such containers wait for a run before they are stopped.
const earlyFor = 10 * time.Minute

// These errors and Facts.Barred are the reasons why such containers are stopped.
var (
	ErrStandby = errors.New("this device is a standby")
	errNoRun   = errors.New("this device has not got the lock in time")
	errHalted  = errors.New("the service is stopped")
)

// decideBetweenRuns decides in the roles Down and Preparing.
func (d *decision) decideBetweenRuns() {
	d.forgetRun()
	if i := slices.IndexFunc(d.parts, isUnknown); i >= 0 {
		d.plan.Early = d.mem.EarlySince != 0
		if d.Role == Preparing {
			d.end(Ending{Err: errors.New(d.parts[i].StateText)})
		}
		return
	}
	// The stage stays Closing until all parts have been seen. Otherwise a stop by edgeraft that is seen late would pass
	// for a person's.
	d.mem.Stage = Opening
	early := d.anyPart(func(p *part) bool { return p.note.Early })
	if !early {
		d.mem.EarlySince = 0
	}
	switch {
	case early:
		d.mem.EarlySince = cmp.Or(d.mem.EarlySince, d.Now)
		if why := d.obstacle(); why != nil {
			d.confine(why)
		} else {
			d.keepForRun()
		}
	// Loose containers of an earlier run are replaced, because `docker start` would start them without the lease.
	case d.anyPart(isLoose) && !d.justBooted():
		d.confine(nil)
	}
	if d.Role == Preparing {
		d.prepare()
	}
}

// justBooted reports whether the cluster has not answered yet, and no part is active. No run can begin then, and a
// person may be at work, so loose containers are left alone.
func (d *decision) justBooted() bool {
	unheard := d.Cluster == nil && d.Role == Down
	return unheard && !d.anyPart(func(p *part) bool { return p.State.Active() })
}

// forgetRun clears what belongs to the last run. Early containers keep their state, because it belongs to the next run.
func (d *decision) forgetRun() {
	if d.mem.run.began != 0 {
		d.mem.Retried = d.mem.run.retriesNext
	}
	d.mem.run = runState{}
	for _, p := range d.parts {
		if !p.note.Early {
			p.note.Rollback = false
			p.note.restarts = restartState{}
		}
	}
}

// obstacle returns the reason why no run will continue the early containers, or nil.
func (d *decision) obstacle() error {
	stoppedSince := d.mem.Halted && !d.mem.Waking
	switch {
	case d.Barred != nil:
		return d.Barred
	case d.mem.HolderToken == 0:
		return ErrStandby
	case stoppedSince && d.anyPart(func(p *part) bool { return p.note.Early && p.State.Active() }):
		return errHalted
	case d.reachedOrWakeAt(d.mem.EarlySince + earlyFor):
		return errNoRun
	}
	return nil
}

// keepForRun keeps the early containers for the next run, and wakes a halted service if a person has started one.
func (d *decision) keepForRun() {
	d.cancel(Verb.MakesContainers)
	// `docker compose create` starts nothing, so it must not make the driver call for the lock of a halted service.
	d.plan.Early = d.mem.Waking || !d.mem.Halted
	wakes := d.mem.Waking && d.Cluster != nil
	if wakes {
		d.try(Action{Verb: Wake})
	}
	for _, p := range d.containers() {
		if p.note.Early && p.State.Active() {
			p.note.StopExplained = false
		}
		unasked := !p.note.Early && !p.note.StartRequested
		// `service stop` still stands for the parts that the person has not started.
		if wakes && unasked {
			d.keepDown(p, NotMade)
		}
	}
}

// confine replaces the loose containers by stopped ones with the same images, inside the slice. why is the reason for
// stopping early containers, and is nil for the containers of an earlier run.
func (d *decision) confine(why error) {
	if d.doing(Verb.MakesContainers) || !d.reachedOrWakeAt(d.mem.notBefore[Confine]) {
		return
	}
	for _, p := range d.containers() {
		p.note.StopExplained = true
		p.note.Early = false
	}
	d.mem.Waking = false
	// The early containers may have changed the data themselves, which is no edit by a person.
	d.plan.ResetEdits = d.plan.ResetEdits || why != nil
	d.do(Action{Verb: Confine, Why: why})
}

// prepare lets the gate open, and makes this device the last holder. It first waits until no loose container is left,
// apart from the early ones, because such a container could start without the lease.
func (d *decision) prepare() {
	confined, _ := d.result(isVerb(Confine))
	_, unfit := d.chooseImages()
	switch {
	case d.doing(Verb.MakesContainers):
	case d.plan.Early:
		d.plan.Ready = true
	case confined.Err != nil:
		d.end(Ending{Err: confined.Err})
	case d.anyPart(isLoose):
	case unfit != nil:
		d.end(Ending{Err: unfit})
	default:
		d.plan.Ready = true
	}
	if d.plan.Ready {
		d.mem.HolderToken = d.Token
	}
}
