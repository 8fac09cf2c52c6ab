package reconcile

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

const (
	// unitStopGrace lets a script stop a unit and start it again without a failover.
	unitStopGrace = time.Second
	// packageGrace does the same for the upgrade of a package.
	packageGrace = 10 * time.Minute
)

// ErrHandedOver is the error of an Ending that is Final.
var ErrHandedOver = errors.New("the service was stopped with systemctl; this device stays out until it is started again")

// serve decides in the role Holding.
func (d *decision) serve() {
	d.mem.run.began = cmp.Or(d.mem.run.began, d.Now)
	d.mem.EarlySince = 0
	for _, p := range d.parts {
		p.note.Early = false
		d.expireHold(p)
	}
	if d.mem.Stage != Open {
		d.openRun()
	}
	// The images are recorded before any part is tended, because a start waits until the cluster has the record.
	d.recordImagesOfStarts()
	for _, p := range d.parts {
		d.tend(p)
	}
	d.tendCheck()
	if !d.anyPart(func(p *part) bool { return !finished(p) }) && d.mem.Stage == Open {
		d.end(Ending{Err: errors.New("all containers have ended")})
	}
	// A run that is ending starts nothing more.
	if d.plan.End != nil {
		d.plan.Actions = nil
	}
}

// end ends the run. The first reason stands.
func (d *decision) end(e Ending) {
	if d.plan.End == nil {
		d.plan.End = &e
	}
}

// commandKeepsServiceHere reports whether the service stays on this device after a person's command for a part (rule
// 2). Only the stop of a unit with --on-stop move moves it.
func (d *decision) commandKeepsServiceHere(p *part) bool { return d.OnStopWait || !p.Unit }

// handsOver reports whether a person's stop of this part moves the service to a standby.
func (d *decision) handsOver(p *part) bool {
	return p.note.Hold == WasStopped && !d.commandKeepsServiceHere(p)
}

// expireHold ends a hold whose reason is gone, or whose time limit has passed.
func (d *decision) expireHold(p *part) {
	n := &p.note
	if n.Hold == "" {
		return
	}
	// The limit counts from when the part is down, and not from the beginning of a slow stop.
	if n.restarts.since == 0 || p.State.Active() {
		n.restarts.since = d.Now
	}
	switch since := n.restarts.since; {
	// The package manager does not start a unit that is not enabled, so edgeraft starts it.
	case n.Hold == Packages && !d.PackagesChanging:
		n.Hold = ""
		n.restarts = restartState{}
	case d.OnStopWait:
	case n.Hold == Packages && d.reachedOrWakeAt(since+packageGrace), d.handsOver(p) && d.reachedOrWakeAt(since+unitStopGrace):
		d.end(Ending{Err: ErrHandedOver, Final: true})
		// The next run on this device must not find the hold, or it would hand the service over again.
		d.releaseHolds(false)
	}
}

// recordImagesOfStarts records the images of all containers that are about to start, so that one Publish has them all.
func (d *decision) recordImagesOfStarts() {
	if d.mem.Stage != Open {
		return
	}
	for _, p := range d.containers() {
		down := p.State != Unknown && !p.State.Active()
		if down && d.willRun(p) {
			d.recordImage(p)
			asksForJob := p.Work == Awaited && p.note.StartRequested
			d.mem.Unfinished = d.mem.Unfinished || asksForJob
			p.note.Done = false
		}
	}
}

// tend decides what happens to one part, and reports its status.
func (d *decision) tend(p *part) {
	d.plan.Status.Patient = d.plan.Status.Patient || d.hasUnlimitedGrace(p)
	switch {
	case p.State == Unknown:
		d.tendUnknown(p)
	case d.busyWith(p):
		d.underway(p)
	case p.State.Active():
		d.tendActive(p)
	case p.note.Hold != "":
		d.tellHold(p)
	case !p.Unit && d.mem.Stage != Open:
		d.tell(p, Queued, Starting, "is being prepared")
	case finished(p):
	case p.State == Absent:
		d.tell(p, NotMade, Starting, "was removed, and "+waitsForUp)
	case d.outdated(p):
		d.tendOutdated(p)
	default:
		d.tendDown(p)
	}
}

// tendUnknown handles a part about which systemd or dockerd does not answer. That silence ends no service that still
// has processes, or that needs none.
func (d *decision) tendUnknown(p *part) {
	rs := p.note.restarts
	needsProcess := d.willRun(p) && !rs.idle
	switch {
	case needsProcess && !d.HasProcess:
		d.end(Ending{Err: errors.New(p.StateText)})
	case p.note.Hold != "":
		d.tellHold(p)
	case rs.upSince == 0 && !finished(p):
		d.tell(p, Underway, max(rs.endStanding, Starting), "is out of reach: "+p.StateText)
	}
}

func (d *decision) tendActive(p *part) {
	n := &p.note
	// The part was started under an earlier supervisor.
	if !n.restarts.started {
		n.restarts.begin(d.Now)
	}
	switch {
	// edgeraft's start has raced with a person's stop, and the person's stop stands.
	case n.Hold != "" && n.OwnStart:
		d.try(Action{Verb: Stop, Parts: []Part{p.Part}})
		d.underway(p)
	case p.State == Up || p.State == Idle:
		d.tendUp(p)
	case d.neverHealthy(p):
		d.tendNeverHealthy(p)
	case p.State.hung() && d.hangs(p):
		d.tendCrash(p)
	default:
		d.underway(p)
	}
}

// tendOutdated handles a part that is down, and whose image may be too old. It ends the run, so that a device with a
// newer image can take over, unless a person is at work here.
func (d *decision) tendOutdated(p *part) {
	older := d.belowFloor(p.Image)
	switch {
	// The container of `docker compose run` may need the database, so the run goes on.
	case slices.ContainsFunc(d.ComposeRuns, func(o ComposeRun) bool { return o.Runs }) && !lacksLastImage(p):
		d.tell(p, Outdated, Starting, "is older than one of `docker compose run`")
	case older == nil:
		d.tell(p, Outdated, Starting, "is older than its migration, and "+waitsForUp)
	case d.halfUpgraded() || d.anyPart(isHeld):
		d.tell(p, Outdated, Starting, "is older than its migration, and "+waitsForUp+": "+older.Error())
	default:
		d.end(Ending{Err: older})
	}
}

// tendDown handles a part that is down and is to run.
func (d *decision) tendDown(p *part) {
	rs := &p.note.restarts
	if other := d.heldBackBy(p); other != nil {
		d.tell(p, HeldBack, Starting, "stays down with "+other.Name+", and "+waitsFor(other))
		return
	}
	switch other := d.awaitedPart(p); {
	// A start by edgeraft would race with the person's command.
	case d.hasCommandAtWork(p) || slices.ContainsFunc(d.named(p.PullsIn...), d.hasCommandAtWork):
		d.tell(p, Queued, Starting, "is left to a command that was typed for it")
	case d.awaitsRecord(p):
		d.tell(p, Queued, Starting, "is being prepared")
	case rs.refusal.err != nil && rs.refusal.verb == Start:
		d.tendRefusal(p)
	case rs.started:
		d.tendCrash(p)
	case other != nil:
		d.tell(p, Queued, Starting, "starts after "+other.Name)
	default:
		d.launch(Start, p)
	}
}

// launch plans the start or restart of a part. A restart takes along the running parts that restart with it, unless a
// person has stopped them or they are outdated.
func (d *decision) launch(verb Verb, p *part) {
	all := []*part{p}
	for _, other := range d.named(p.RestartsAlong...) {
		runs := other.State.Active() && !d.busyWith(other)
		wanted := other.note.Hold == "" && !d.outdated(other)
		if runs && wanted {
			all = append(all, other)
		}
	}
	if verb == Start {
		all = all[:1]
	}
	a := Action{Verb: verb, Bare: slices.ContainsFunc(d.named(p.Name), d.stuck)}
	for _, each := range all {
		each.note.Launched = true
		each.note.StopExplained = true
		a.Parts = append(a.Parts, each.Part)
	}
	p.note.restarts.launch(verb)
	d.do(a)
	d.underway(p)
}
