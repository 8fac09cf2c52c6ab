package reconcile

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
)

// This file has rule 1: it finds out what a person wants of each part.

// noteBoot resets the memory after a boot. It ends the stops that the boot of a plain device ends: those of units, and
// of containers with Policy.AtBoot.
func (d *decision) noteBoot() {
	if d.mem.Boot == d.Boot {
		return
	}
	d.mem.Boot = d.Boot
	d.mem.ThisBoot = ThisBoot{}
	for _, p := range d.parts {
		n := &p.note
		// The card is not written at each start of a part that is to run. A start that the card lacks is therefore
		// taken for edgeraft's own, and not for a person's.
		launched := n.Launched || n.Hold == ""
		n.LastStart = LastStart{Start: n.Start, StopExplained: true, Launched: launched, Early: d.mem.wakesFor(*n)}
		undone := p.Policy.AtBoot && n.Hold == WasStopped
		if undone || p.Unit {
			n.Hold = ""
		}
	}
}

// notePart compares the observed state of a part with its note, to find starts, stops and ends.
func (d *decision) notePart(p *part) {
	if p.State == Unknown {
		return
	}
	n := &p.note
	d.noteImage(p)
	d.noteFailedAction(p)
	if p.Container != n.Container || d.isNewlyAdopted(p) {
		d.noteContainer(p)
	}
	if p.Start != "" && p.Start != n.Start {
		d.noteStart(p)
	}
	// A stop may belong to the action under way, and only the action's Result can tell.
	if d.busyWith(p) {
		return
	}
	n.Launched = false
	// Outside of a run, the fence and `service add` stop units too, so such a stop does not count as a person's.
	if p.Unit && d.Role <= Preparing {
		n.StopExplained = true
	}
	if _, confined := d.result(isVerb(Confine)); confined || d.doing(isVerb(Confine)) {
		n.StopExplained = true
	}
	switch stopped := p.State == Stopped || p.State == Stopping; {
	// Nothing explains the stop, so a person has asked for it.
	case stopped && !n.StopExplained, n.StopHeard && !p.State.Active():
		n.StopExplained = true
		n.OwnStart = false
		d.keepDown(p, WasStopped)
	case p.State == Ended && n.Live:
		d.noteEnd(p)
	}
	n.Live = p.State.Active()
	n.StopHeard = false
}

// isNewlyAdopted reports whether a part has just appeared in the files that were adopted after a person's command. That
// command may have made no container for the part.
func (d *decision) isNewlyAdopted(p *part) bool {
	_, known := d.mem.Notes[p.Key]
	adopts := d.mem.hasSeenParts && d.mem.Occasion == Return
	return adopts && !known
}

// noteFailedAction notes that a start or restart of a part has failed. The failed start is recorded as seen, or it
// would pass for a person's.
func (d *decision) noteFailedAction(p *part) {
	for _, r := range d.Results {
		failed := r.Err != nil && r.Verb != Stop
		if !failed || r.Parts == nil {
			continue
		}
		if r.Parts[0].Key == p.Key && d.Role == Holding {
			p.note.Start = cmp.Or(p.Start, p.note.Start)
			p.note.StopExplained = !p.State.Active()
			p.note.Live = p.State.Active()
			p.note.restarts.refusal = refusal{r.Err, r.Verb}
		}
	}
}

// noteContainer notes that a part has another container than before, or none.
func (d *decision) noteContainer(p *part) {
	n := &p.note
	// The action under way is replacing the container, so its absence is no removal by a person.
	if p.State == Absent && d.doing(Verb.MakesContainers) {
		return
	}
	n.Container = p.Container
	n.LeftOut = p.State == Absent && d.isNewlyAdopted(p)
	n.LastStart = LastStart{}
	switch {
	case p.State == Absent:
		d.keepDown(p, NotMade)
	// A person has made the container. It stays down until noteStart sees the person's start.
	case p.Loose && !d.mem.Upgrading:
		d.keepDown(p, NotMade)
		// The `up -d` that has made the container may be older than this supervisor, and may still start it.
		mayStart := p.State == Created && !d.mem.Halted
		recent := d.mem.hasSeenParts || mayStart
		n.Early = recent && d.outsideRun()
	}
}

func (d *decision) outsideRun() bool { return d.Role != Holding && d.Role != Paused }

// noteStart notes a start of a part that the memory does not know yet.
func (d *decision) noteStart(p *part) {
	n := &p.note
	n.Start = p.Start
	n.OwnStart = n.Launched
	if p.State == Refused {
		// Outside of a run the fence refuses a person's start. The wish is kept for the next run.
		if !n.OwnStart && !n.StartRequested {
			d.requestStart(p)
		}
		return
	}
	n.Launched = false
	n.Live = true
	n.StopExplained = d.mem.Stage == Closing && !p.State.Active()
	n.StartRequested = false
	n.Done = false
	if !n.OwnStart && !d.pulledIn(p) {
		d.noteStartByHand(p)
	}
	n.CheckPassed = false
	n.restarts.begin(d.Now)
}

// pulledIn reports whether systemd may have started a unit for the sake of another unit. Such a start is not a
// person's, even though no action has named the unit.
func (d *decision) pulledIn(p *part) bool {
	if !p.Unit || p.note.Hold != "" {
		return false
	}
	pulls := func(a Action) bool { return len(a.Parts) > 0 && slices.Contains(a.Parts[0].PullsIn, p.Name) }
	byAction := slices.ContainsFunc(d.Busy, pulls) || slices.ContainsFunc(d.Results, func(r Result) bool { return pulls(r.Action) })
	return byAction || !p.note.restarts.started
}

// noteStartByHand notes a person's start, which ends any hold and begins a new count of failures.
func (d *decision) noteStartByHand(p *part) {
	n := &p.note
	n.Hold = ""
	n.Unsteady = true
	n.restarts = restartState{byHand: true}
	if p.Unit {
		return
	}
	d.containerCommandSeen = true
	d.mem.Unfinished = d.mem.Unfinished || p.Work == Awaited
	d.recordImage(p)
	// A start that had already ended at this supervisor's first look may be long ago. It must not cause a rollback, or
	// wake the service.
	if recent := d.mem.hasSeenParts || p.State.Active(); !recent {
		return
	}
	if d.belowFloor(p.Image) != nil {
		n.Rollback = true
		d.mem.RolledBack = d.Now
	}
	if p.Loose && d.outsideRun() {
		n.Early = true
		d.mem.Waking = true
	}
}

// noteEnd decides whether a part that has ended is a finished job or a failed migration. Any other part is restarted
// later, by tendCrash.
func (d *decision) noteEnd(p *part) {
	n := &p.note
	fenced := p.Exit == Killed && d.Role != Holding
	switch {
	case n.StopExplained || fenced:
	// A shutdown also makes a program exit with 0, so that exit does not show a finished job.
	case p.Work != Awaited && d.Role != Holding:
		n.restarts = restartState{byHand: n.restarts.byHand}
	case p.Exit == Success && d.isJob(p):
		n.Done = true
		n.Unsteady = false
		n.Hold = ""
		d.raiseSharedFloors(p, p.Image)
	case d.isOneTimeMigration(p):
		n.Hold = JobFailed
		d.plan.JustFailed = append(d.plan.JustFailed, p.Part)
	}
}

// isJob reports whether a part that has ended with Success has finished its work, and so is not restarted.
func (d *decision) isJob(p *part) bool {
	rs := p.note.restarts
	switch {
	case p.Work == Awaited:
		return true
	case p.Work == Serves || p.Signalled:
		return false
	}
	brief := !rs.restarted && d.Now-rs.since < failover.JobTime
	return p.Work == Finishes || brief
}

// isOneTimeMigration reports whether a failure of this part must wait for a person. A second run on half-migrated data
// may do harm, unless the part's restart policy allows one.
func (d *decision) isOneTimeMigration(p *part) bool {
	once := p.Work == Awaited && !p.Policy.Restarts
	return once && d.mem.Unfinished
}

// keepDown gives a part a hold. It leaves an existing hold that lasts longer than the new one.
func (d *decision) keepDown(p *part, hold Reason) {
	n := &p.note
	n.StartRequested = false
	d.containerCommandSeen = d.containerCommandSeen || !p.Unit
	switch {
	// A finished job needs no hold, because it does not run again while another part is stopped.
	case n.Done:
	case n.Hold == JobFailed || n.Hold == NotMade:
	case p.Unit && n.Hold != "":
	case p.Unit && d.PackagesChanging:
		n.Hold = Packages
	default:
		n.Hold = hold
	}
	n.restarts = restartState{started: n.restarts.started, since: d.Now}
}

// requestStart notes a person's start that has not happened yet, or that the fence has refused.
func (d *decision) requestStart(p *part) {
	p.note.Hold = ""
	p.note.StartRequested = true
	p.note.Unsteady = true
	p.note.restarts = restartState{byHand: true}
	d.plan.ResetEdits = true
}

// noteServiceCommands takes `service add`, `start`, `restart` and `stop`, which apply to all parts.
func (d *decision) noteServiceCommands() {
	if d.AddRequest != d.mem.AddRequest {
		d.mem.AddRequest = d.AddRequest
		d.mem.Occasion = Arrival
		d.releaseHolds(false)
	}
	if d.Cluster == nil {
		return
	}
	resumed := d.mem.Halted && !d.Cluster.Halted
	// If a person's `up -d` has woken the service, only the parts that this command started may run.
	resumedByOther := resumed && !d.mem.Waking
	if d.Cluster.StartRequests != d.mem.StartRequests || resumedByOther {
		// On a new holder, a failure is left to the usual rules, so that the service can move on.
		d.releaseHolds(d.mem.Occasion != Arrival)
		if d.mem.Occasion == Return {
			d.mem.Occasion = Request
		}
	}
	// `service stop` is later than any start that is still waiting.
	if d.Cluster.Halted && !d.mem.Halted {
		for _, p := range d.parts {
			p.note.StartRequested = false
		}
	}
	d.mem.StartRequests = d.Cluster.StartRequests
	d.mem.Halted = d.Cluster.Halted
	d.mem.Waking = d.mem.Waking && d.mem.Halted
}

// releaseHolds ends all holds. byPerson makes the next start of each part count as a person's (rule 2).
func (d *decision) releaseHolds(byPerson bool) {
	d.plan.ResetEdits = true
	for _, p := range d.parts {
		p.note.Hold = ""
		p.note.Unsteady = byPerson
	}
}

// noteData takes what a person has done to the data between two runs. A person who has changed the data may be in the
// middle of a restore, so the parts then wait.
func (d *decision) noteData() {
	// A start in this same call accepts the edits before it.
	edited := d.DataEdited && !d.plan.ResetEdits
	for _, p := range d.parts {
		n := &p.note
		switch {
		// Scripts rely on `data import` to start a project after `docker compose stop`.
		case d.DataChosen:
			stoppedContainer := n.Hold == WasStopped && !p.Unit
			if stoppedContainer || n.Hold == WasEdited {
				n.Hold = ""
			}
		// A stopped unit would move the service, and the move would take half of a restore along.
		case p.Unit:
			moves := n.Hold == WasStopped && !d.OnStopWait
			if moves && edited {
				n.Hold = WasEdited
			}
		case n.Early || n.held():
		// All containers wait, because not every stop of a container that is down can be heard, and nothing tells to
		// which part the changed files belong.
		case edited:
			d.keepDown(p, WasEdited)
		}
	}
}
