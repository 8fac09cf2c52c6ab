package reconcile

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
)

// This file has rule 1: it finds out what a person wants of each part.

// noteBoot ends the stops that the boot of a plain device ends.
func (d *decision) noteBoot() {
	if d.m.Boot == d.Boot {
		return
	}
	d.m.Boot = d.Boot
	d.m.ThisBoot = ThisBoot{}
	for _, p := range d.parts {
		n := &p.note
		launched := n.Launched || n.Hold == "" // the card does not have each start of a part that is to run
		n.LastStart = LastStart{Start: n.Start, Explained: true, Launched: launched, Early: d.m.wakesFor(*n)}
		undone := p.Policy.AtBoot && n.Hold == WasStopped
		if undone || p.Unit {
			n.Hold = ""
		}
	}
}

// notePart compares a part with its note.
func (d *decision) notePart(p *part) {
	if p.State == Unknown {
		return
	}
	n := &p.note
	d.noteImage(p)
	d.noteOutcome(p)
	if p.Container != n.Container || d.joins(p) {
		d.noteContainer(p)
	}
	if p.Start != "" && p.Start != n.Start {
		d.noteStart(p)
	}
	if d.busyWith(p) { // its Result tells what a stop means
		return
	}
	n.Launched = false
	if p.Unit && d.Role <= Preparing { // the fence and `service add` stop units, too
		n.Explained = true
	}
	if _, confined := d.result(is(Confine)); confined || d.doing(is(Confine)) {
		n.Explained = true
	}
	switch stopped := p.State == Stopped || p.State == Stopping; {
	case stopped && !n.Explained, n.StopHeard && !p.State.Active():
		n.Explained = true
		n.Own = false
		d.stop(p, WasStopped)
	case p.State == Ended && n.Live:
		d.noteEnd(p)
	}
	n.Live = p.State.Active()
	n.StopHeard = false
}

// joins reports whether a part has come with the files of a person's command, which may have made no container for it.
func (d *decision) joins(p *part) bool {
	_, known := d.m.Notes[p.Key]
	adopts := d.m.looked && d.m.Occasion == Return
	return adopts && !known
}

// noteOutcome takes the Result of an action for a part.
func (d *decision) noteOutcome(p *part) {
	for _, r := range d.Results {
		failed := r.Err != nil && r.Verb != Stop
		if !failed || r.Parts == nil {
			continue
		}
		if r.Parts[0].Key == p.Key && d.Role == Holding {
			p.note.Start = cmp.Or(p.Start, p.note.Start)
			p.note.Explained = !p.State.Active()
			p.note.Live = p.State.Active()
			p.note.history.refusal = refusal{r.Err, r.Verb}
		}
	}
}

// noteContainer follows a part to another container, or to none.
func (d *decision) noteContainer(p *part) {
	n := &p.note
	if p.State == Absent && d.doing(Verb.Makes) {
		return
	}
	n.Container = p.Container
	n.LeftOut = p.State == Absent && d.joins(p)
	n.LastStart = LastStart{}
	switch {
	case p.State == Absent:
		d.stop(p, NotMade)
	case p.Loose && !d.m.Upgrading:
		d.stop(p, NotMade)
		mayStart := p.State == Created && !d.m.Halted // its `up -d` may be older than this supervisor
		recent := d.m.looked || mayStart
		n.Early = recent && d.outsideRun()
	}
}

func (d *decision) outsideRun() bool { return d.Role != Holding && d.Role != Paused }

// noteStart takes a start that is new.
func (d *decision) noteStart(p *part) {
	n := &p.note
	n.Start = p.Start
	n.Own = n.Launched
	if p.State == Refused {
		if !n.Own && !n.Asked {
			d.ask(p)
		}
		return
	}
	n.Launched = false
	n.Live = true
	n.Explained = d.m.Stage == Closing && !p.State.Active()
	n.Asked = false
	n.Done = false
	if !n.Own && !d.pulledIn(p) {
		d.noteStartByHand(p)
	}
	n.history.begin(d.Now)
}

// pulledIn reports whether systemd may have started a unit that was due for the sake of another one.
func (d *decision) pulledIn(p *part) bool {
	if !p.Unit || p.note.Hold != "" {
		return false
	}
	pulls := func(a Action) bool { return len(a.Parts) > 0 && slices.Contains(a.Parts[0].Pulls, p.Name) }
	byAction := slices.ContainsFunc(d.Busy, pulls) || slices.ContainsFunc(d.Results, func(r Result) bool { return pulls(r.Action) })
	return byAction || !p.note.history.begun
}

func (d *decision) noteStartByHand(p *part) {
	n := &p.note
	n.Hold = ""
	n.Trial = true
	n.history = history{byHand: true}
	if p.Unit {
		return
	}
	d.touched = true
	d.m.Unfinished = d.m.Unfinished || p.Work == Awaited
	d.use(p)
	// What has ended before the first look of a supervisor may be old.
	if recent := d.m.looked || p.State.Active(); !recent {
		return
	}
	if d.belowFloor(p.Image) != nil {
		n.Rollback = true
		d.m.RolledBack = d.Now
	}
	if p.Loose && d.outsideRun() {
		n.Early = true
		d.m.Waking = true
	}
}

// noteEnd tells a job that has finished or failed from a part that is to run again.
func (d *decision) noteEnd(p *part) {
	n := &p.note
	fenced := p.Exit == Killed && d.Role != Holding
	switch {
	case n.Explained || fenced:
	case p.Work != Awaited && d.Role != Holding: // a shutdown also makes a program exit with 0
		n.history = history{byHand: n.history.byHand}
	case p.Exit == Success && d.isJob(p):
		n.Done = true
		n.Trial = false
		n.Hold = ""
		d.raiseSharers(p, p.Image)
	case d.migrates(p):
		n.Hold = JobFailed
		d.plan.Fallen = append(d.plan.Fallen, p.Part)
	}
}

// isJob is for a part that has ended with success.
func (d *decision) isJob(p *part) bool {
	h := p.note.history
	switch {
	case p.Work == Awaited:
		return true
	case p.Work == Serves || p.Signalled:
		return false
	}
	brief := !h.restarted && d.Now-h.since < failover.JobTime
	return p.Work == Finishes || brief
}

// migrates reports whether a part must not be repeated, because half a migration may not bear another.
func (d *decision) migrates(p *part) bool {
	once := p.Work == Awaited && !p.Policy.Restarts
	return once && d.m.Unfinished
}

// stop keeps a part down. It leaves a hold that lasts longer.
func (d *decision) stop(p *part, hold Reason) {
	n := &p.note
	n.Asked = false
	d.touched = d.touched || !p.Unit
	switch {
	case n.Done: // it does not run again beside a stopped part
	case n.Hold == JobFailed || n.Hold == NotMade:
	case p.Unit && n.Hold != "":
	case p.Unit && d.PackagesChanging:
		n.Hold = Packages
	default:
		n.Hold = hold
	}
	n.history = history{begun: n.history.begun, since: d.Now}
}

// ask takes a start that has not happened yet, or that the fence has refused.
func (d *decision) ask(p *part) {
	p.note.Hold = ""
	p.note.Asked = true
	p.note.Trial = true
	p.note.history = history{byHand: true}
	d.plan.Recount = true
}

// noteOrders takes the commands of edgeraft, which are for all parts.
func (d *decision) noteOrders() {
	if d.Added != d.m.Added {
		d.m.Added = d.Added
		d.m.Occasion = Arrival
		d.release(false)
	}
	if d.Cluster == nil {
		return
	}
	resumed := d.m.Halted && !d.Cluster.Halted
	resumedByOther := resumed && !d.m.Waking
	if d.Cluster.Order != d.m.Order || resumedByOther {
		d.release(d.m.Occasion != Arrival)
		if d.m.Occasion == Return {
			d.m.Occasion = Request
		}
	}
	if d.Cluster.Halted && !d.m.Halted {
		for _, p := range d.parts {
			p.note.Asked = false
		}
	}
	d.m.Order = d.Cluster.Order
	d.m.Halted = d.Cluster.Halted
	d.m.Waking = d.m.Waking && d.m.Halted
}

// release ends all holds.
func (d *decision) release(onTrial bool) {
	d.plan.Recount = true
	for _, p := range d.parts {
		p.note.Hold = ""
		p.note.Trial = onTrial
	}
}

// noteData takes what a person has done to the files between two runs.
func (d *decision) noteData() {
	edited := d.Edited && !d.plan.Recount
	for _, p := range d.parts {
		n := &p.note
		switch {
		case d.Chosen: // scripts rely on `data import` to start a project after `docker compose stop`
			stoppedContainer := n.Hold == WasStopped && !p.Unit
			if stoppedContainer || n.Hold == WasEdited {
				n.Hold = ""
			}
		case p.Unit: // a move would take half a backup along
			moves := n.Hold == WasStopped && !d.Waits
			if moves && edited {
				n.Hold = WasEdited
			}
		case n.Early || n.held():
		case edited: // not each stop of a container that is down can be heard, and nothing tells whose files these are
			d.stop(p, WasEdited)
		}
	}
}
