package partsim

import (
	"maps"
	"slices"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// This file has the objections of the judge.

// checkEnd judges the decision to end a run.
func (j *judge) checkEnd(d *device, e reconcile.Ending) {
	switch {
	case e.Final:
		j.handsOver()
	case e.Err == nil:
	case j.isLost(d):
		j.mayMove = true
	case slices.ContainsFunc(j.plain.slots, j.tooOld):
		j.use(outdated)
		j.starts = nil
	case len(j.w.owner.queue) == 0:
		j.w.fail("edgeraft ends a service that works: %v", e.Err)
	}
}

// isLost reports whether no part works, or --check fails.
func (j *judge) isLost(d *device) bool {
	failsCheck := j.w.Check && !d.passes()
	return failsCheck || !slices.ContainsFunc(d.slots, d.lasts)
}

// checkLoop judges a part that has failed for loopTime. A part that the owner has stopped or started keeps the service here.
func (j *judge) checkLoop(states States) {
	d := j.w.home
	wouldHelp := func(other *device) bool {
		ready := other.super.unfit() == nil && other.super.reported != api.ServiceFailing
		return ready && !slices.ContainsFunc(other.slots, isBroken)
	}
	if j.commanded || d.super.plan.AwaitsPerson {
		return
	}
	lost := states.failing() && j.isLost(d)
	if lost && slices.ContainsFunc(j.w.devices, wouldHelp) {
		j.w.fail("a crash loop does not move the service")
	}
}

func isBroken(s *slot) bool { return s.broken }

// countRestarts demands that each part keeps its process which would keep it on a plain device.
func (j *judge) countRestarts() {
	d := j.w.home
	for name, start := range j.starts {
		if s := d.slot(name); s.start != start {
			j.w.fail("%s has restarted, and has not on the plain device", name)
		}
	}
	j.starts = map[string]int{}
	for _, s := range d.slots {
		if d.gate && !s.Job && d.lasts(s) {
			j.starts[s.Name] = s.start
		}
	}
	j.excuseRestarts(nil)
}

// excuseRestarts follows the failure of some parts. On a plain device, it also reaches those that use them or are bound to them.
func (j *judge) excuseRestarts(failed []string) {
	d := j.w.home
	for _, s := range d.slots {
		if s.broken || slices.Contains(failed, s.Uses) || slices.Contains(failed, s.Network) {
			failed = append(failed, s.Name)
		}
	}
	for _, name := range j.w.Setup.withBound(failed...) {
		delete(j.starts, name)
	}
	if _, passes := j.starts["app"]; j.w.Check && !passes {
		j.starts = nil
	}
}

func (j *judge) checkLease(d *device) {
	if !j.w.holds(d) {
		j.w.fail("a program starts without the lease")
	}
	for _, other := range j.w.devices {
		if other != d && slices.ContainsFunc(other.slots, func(s *slot) bool { return other.works(s) && s.fenced() }) {
			j.w.fail("two copies run")
		}
	}
}

// checkStart judges edgeraft's decision to start a part.
func (j *judge) checkStart(d *device, s *slot) {
	plain := j.plain.slot(s.Name)
	j.jobDone = j.jobDone && !s.Job
	switch {
	case s.image.version < j.floor[s.Name] && j.w.cluster.meant == nil:
		j.w.fail("edgeraft starts %s below its floor", s.Name)
	case j.trails(s):
		j.w.fail("edgeraft runs %s on the data of a newer app", s.Name)
	case s.image.version > max(j.recorded(s), j.floor[s.Name]):
		j.w.fail("edgeraft starts %s before the cluster knows of its image", s.Name)
	case j.w.owner.touches(s.Name) || j.w.cluster.Halted:
	case s.Job && j.passed:
		j.w.fail("edgeraft repeats %s after the upgrade of another part", s.Name)
	case s.Job && j.botched:
		j.w.fail("edgeraft repeats a failed migration")
	case s.image.version > max(j.migrated(s), j.chosen[s.Name]) && !j.tried[s.Name]:
		j.w.fail("edgeraft starts %s before its migration", s.Name)
	case !s.Job && !wanted(plain):
		j.w.fail("edgeraft starts %s against the owner's last command", s.Name)
	case s.image.version != plain.image.version && plain.exists():
		j.w.fail("edgeraft starts %s with another image than the plain device has", s.Name)
	}
}

// checkSettings judges the replacement of a container by one with other settings.
func (j *judge) checkSettings(d *device, s *slot, verb reconcile.Verb) {
	switch {
	case d != j.w.home:
	case verb >= reconcile.Recreate && j.follows, s.overtaken:
		j.use(reconfigured)
	case !s.adopted:
		j.use(disturbed)
	default:
		j.w.fail("edgeraft changes the settings of %s", s.Name)
	}
}

// checkNetwork demands that no container keeps the network of one that restarts.
func (j *judge) checkNetwork(d *device, a reconcile.Action) {
	if alone := a.Verb == reconcile.Restart && len(a.Parts) == 1; !alone {
		return
	}
	for _, s := range d.slots {
		_, changes := d.super.plan.Why[s.Name]
		serves := s.runs() && !changes
		if serves && s.Network == a.Parts[0].Name {
			j.w.fail("%s has lost its network", s.Name)
		}
	}
}

// recorded returns the floor that the cluster has for a part.
func (j *judge) recorded(s *slot) int {
	for _, floor := range j.w.cluster.Floors {
		if floor.Part == s.Name {
			return int(floor.Built)
		}
	}
	return 1
}

// migrated returns the highest version for which the job that a part awaits has succeeded.
func (j *judge) migrated(s *slot) (version int) {
	if len(s.DependsOn) == 0 || s.DependsOn[0].Until != reconcile.Completed {
		return Versions
	}
	if j.plain.slot(s.DependsOn[0].Name).Image != s.Image {
		return Versions
	}
	for _, d := range j.w.devices {
		version = max(version, d.slot(s.DependsOn[0].Name).succeeded)
	}
	return version
}

// checkHooks judges the decision to keep the images.
func (j *judge) checkHooks(d *device) {
	stopped := slices.ContainsFunc(j.plain.slots, func(s *slot) bool { return !wanted(s) })
	attended := stopped || len(j.w.owner.queue) > 0
	if attended || d.lacksTag() {
		return
	}
	if slices.ContainsFunc(j.plain.slots, func(s *slot) bool { return s.Hooked && j.plain.tags[s.image.reference] > s.image.version }) {
		j.w.fail("a hook is newer than its part")
	}
}

// compare judges a world that has settled.
func (j *judge) compare(states States) {
	w := j.w
	for _, d := range w.devices {
		if !w.holds(d) && slices.ContainsFunc(d.slots, d.works) {
			w.fail("a program runs without the lease")
		}
		standby := d != w.home && !w.cluster.cut
		if standby && slices.ContainsFunc(d.slots, (*slot).runs) {
			w.fail("a standby keeps a person's containers")
		}
	}
	if w.cluster.cut || w.cluster.Halted {
		return
	}
	j.checkHome()
	j.countRestarts()
	for _, s := range j.plain.slots {
		switch state := states[s.Name]; {
		case s.Job:
		case !wanted(s) && state != Down:
			w.fail("%s runs, and is down on the plain device", s.Name)
		case !wanted(s) || state == Failing:
		case state == Down && w.home.slot(s.Name).unplugged:
		case state == Down:
			j.excuse(s)
		case state != strconv.Itoa(s.image.version):
			w.fail("%s runs with another image than on the plain device", s.Name)
		}
	}
	if w.home.gate {
		serves := !states.failing() && w.home.super.plan.Status.Standing == reconcile.Serving
		j.commanded = j.commanded && !serves
		j.copied = maps.Clone(j.floor)
		j.mayMove = j.mayMove && slices.ContainsFunc(w.home.slots, w.home.doomed)
		for _, s := range w.home.slots {
			if s.Job {
				failed := s.state == reconcile.Ended && s.aborted
				j.botched = failed && s.byHand
				j.jobDone = s.state == reconcile.Ended && s.exit == reconcile.Success
			}
			if s.runs() {
				j.peak[s.Name] = j.floor[s.Name]
			}
		}
	}
}

func (j *judge) awaitsJob(s *slot) bool {
	return slices.ContainsFunc(s.DependsOn, func(need reconcile.Need) bool { return need.Until == reconcile.Completed })
}

// excuse demands an exception for a part that is down, and runs on the plain device.
func (j *judge) excuse(s *slot) {
	if j.lostImage() {
		j.use(pruned)
		return
	}
	if j.unfit() {
		j.use(outdated)
		return
	}
	for _, name := range j.w.Setup.withNeeds(s.Name) {
		plain := j.plain.slot(name)
		actual := j.w.home.slot(name)
		hasSucceeded := !plain.halted && plain.start != 0
		switch {
		case actual.broken && name != s.Name && j.awaitsJob(s):
			j.use(unfinished)
		case actual.runs():
			continue
		case j.tooOld(plain):
			j.use(outdated)
		case actual.Job && actual.aborted:
			j.use(unfinished)
		case !actual.exists() && j.crossed:
			j.use(disturbed)
		case actual.Job && hasSucceeded:
			continue
		case !wanted(plain) && !j.owed[s.Name]:
			j.use(heldBack)
		default:
			continue
		}
		return
	}
	j.w.fail("%s is down, and runs on the plain device", s.Name)
}
