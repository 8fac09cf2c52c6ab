package reconcile

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

const (
	// haltGrace lets a script stop a unit and start it again without a failover. upgradeGrace does the
	// same for a package upgrade. After backupGrace, a stopped container starts again.
	haltGrace    = time.Second
	upgradeGrace = 10 * time.Minute
	backupGrace  = time.Hour
)

// ErrHandedOver is the error of an Ending that is Final.
var ErrHandedOver = errors.New("the service was stopped with systemctl; this device stays out until it is started again")

// serve decides during a run.
func (d *decision) serve() {
	d.m.run.began = cmp.Or(d.m.run.began, d.Now)
	d.m.EarlySince = 0
	for _, p := range d.parts {
		p.note.Early = false
		d.expire(p)
	}
	if d.m.Stage != Open {
		d.open()
	}
	d.admit()
	for _, p := range d.parts {
		d.tend(p)
	}
	d.tendCheck()
	if !d.some(func(p *part) bool { return !finished(p) }) && d.m.Stage == Open {
		d.end(Ending{Err: errors.New("all containers have ended")})
	}
	if d.plan.End != nil {
		d.plan.Actions = nil
	}
}

func (d *decision) end(e Ending) {
	if d.plan.End == nil {
		d.plan.End = &e
	}
}

// stays is rule 2: it reports whether a person's command for a part leaves the service here.
func (d *decision) stays(p *part) bool { return d.Waits || !p.Unit }

func (d *decision) handsOver(p *part) bool { return p.note.Hold == WasStopped && !d.stays(p) }

// expire ends the holds that have a limit.
func (d *decision) expire(p *part) {
	n := &p.note
	if n.Hold == "" {
		return
	}
	if n.history.since == 0 || p.State.Active() {
		n.history.since = d.Now
	}
	switch since := n.history.since; {
	case n.Hold == Packages && !d.PackagesChanging: // apt does not start a unit that is not enabled
		n.Hold = ""
		n.history = history{}
	case d.Waits:
	case n.Hold == Packages && d.reached(since+upgradeGrace), d.handsOver(p) && d.reached(since+haltGrace):
		d.end(Ending{Err: ErrHandedOver, Final: true})
		d.release(false)
	case p.Unit || p.State == Created:
	case n.Hold == WasStopped && d.reached(since+backupGrace):
		n.Hold = ""
		n.history = history{}
	}
}

// admit records the images of all containers that are about to start, so that the cluster hears of them at once.
func (d *decision) admit() {
	if d.m.Stage != Open {
		return
	}
	for _, p := range d.containers() {
		down := p.State != Unknown && !p.State.Active()
		if down && d.comes(p) {
			d.use(p)
			asksForJob := p.Work == Awaited && p.note.Asked
			d.m.Unfinished = d.m.Unfinished || asksForJob
			p.note.Done = false
		}
	}
}

// tend decides about one part.
func (d *decision) tend(p *part) {
	d.plan.Status.Patient = d.plan.Status.Patient || d.patient(p)
	switch {
	case p.State == Unknown:
		d.presume(p)
	case d.busyWith(p):
		d.underway(p)
	case p.State.Active():
		d.tendActive(p)
	case p.note.Hold != "":
		d.tellHold(p)
	case !p.Unit && d.m.Stage != Open:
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

// presume lets a silent systemd or dockerd end no service that still has processes, or needs none.
func (d *decision) presume(p *part) {
	h := p.note.history
	needsProcess := d.comes(p) && !h.idle
	switch {
	case needsProcess && !d.HasProcess:
		d.end(Ending{Err: errors.New(p.Words)})
	case p.note.Hold != "":
		d.tellHold(p)
	case h.upSince == 0 && !finished(p):
		d.tell(p, Underway, max(h.trouble, Starting), "is out of reach: "+p.Words)
	}
}

func (d *decision) tendActive(p *part) {
	n := &p.note
	if !n.history.begun { // it has outlasted a supervisor
		n.history.begin(d.Now)
	}
	switch {
	case n.Hold != "" && n.Own:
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

// tendOutdated leaves the service to a device with a newer image, unless a person is at work here.
func (d *decision) tendOutdated(p *part) {
	older := d.belowFloor(p.Image)
	switch {
	case slices.ContainsFunc(d.OneOffs, func(o OneOff) bool { return o.Runs }) && !behind(p): // it may need the database
		d.tell(p, Outdated, Starting, "is older than one of `docker compose run`")
	case older == nil:
		d.tell(p, Outdated, Starting, "is older than its migration, and "+waitsForUp)
	case d.halfUpgraded() || d.some(isHeld):
		d.tell(p, Outdated, Starting, "is older than its migration, and "+waitsForUp+": "+older.Error())
	default:
		d.end(Ending{Err: older})
	}
}

// tendDown is for a part that is to run.
func (d *decision) tendDown(p *part) {
	h := &p.note.history
	if other := d.heldBackBy(p); other != nil {
		d.tell(p, HeldBack, Starting, "stays down with "+other.Name+", and "+waitsFor(other))
		return
	}
	switch other := d.predecessor(p); {
	case d.commanded(p) || slices.ContainsFunc(d.named(p.Pulls...), d.commanded):
		d.tell(p, Queued, Starting, "is left to a command that was typed for it")
	case d.awaitsRecord(p):
		d.tell(p, Queued, Starting, "is being prepared")
	case h.refusal.err != nil && h.refusal.verb == Start:
		d.tendRefusal(p)
	case h.begun:
		d.tendCrash(p)
	case other != nil:
		d.tell(p, Queued, Starting, "starts after "+other.Name)
	default:
		d.launch(Start, p)
	}
}

func (d *decision) launch(verb Verb, p *part) {
	all := []*part{p}
	for _, other := range d.named(p.Takes...) {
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
		each.note.Explained = true
		a.Parts = append(a.Parts, each.Part)
	}
	p.note.history.launch(verb)
	d.do(a)
	d.underway(p)
}
