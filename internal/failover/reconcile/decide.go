package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// retryPause is the pause after a failed action for the whole service.
const retryPause = 2 * time.Second

// decision has the state of one call of Decide.
type decision struct {
	Facts
	plan Plan
	// mem points to plan.Memory.
	mem   *Memory
	parts []*part
	// containerCommandSeen means that this call has found a person's start, stop or removal of a container.
	containerCommandSeen bool
	// statusWeight is the weight of the part from which plan.Status comes. See report.
	statusWeight int
}

// part joins what is observed of a part with what is remembered of it. finishPlan stores the note.
type part struct {
	Part
	note Note
}

// Decide returns what the driver should do now, and the Memory for the next call. It changes neither of its arguments.
func Decide(f Facts, m Memory) Plan {
	d := &decision{Facts: f, plan: Plan{Memory: m, Why: map[string]Reason{}}}
	d.mem = &d.plan.Memory
	for _, p := range f.Parts {
		if p.Unit && onlySeemsActive(p, m.Notes[p.Key], f.Role) {
			p.State = Stopped
		}
		d.parts = append(d.parts, &part{p, m.Notes[p.Key]})
	}
	d.updateMemory()
	switch d.Role {
	case Down, Preparing:
		d.decideBetweenRuns()
	case Holding:
		d.serve()
	case Paused:
		d.pause()
	case Leaving:
		d.leave()
	}
	d.publish()
	d.finishPlan()
	return d.plan
}

// onlySeemsActive reports whether a unit that is down looks active only because systemd has queued a job for it, which
// the closed gate will refuse. Such a unit must count as stopped, or nobody would listen for a person's commands for
// it.
func onlySeemsActive(p Part, n Note, role Role) bool {
	hasJob := p.State == Changing || p.State == Stopping
	if !hasJob || role == Holding {
		return false
	}
	wasDown := n.StopExplained && !n.Live
	return wasDown && cmp.Or(p.Start, n.Start) == n.Start
}

// updateMemory brings the memory up to date with the facts. Where two steps disagree the later step wins, so their
// order matters.
func (d *decision) updateMemory() {
	// A boot resets what belongs to the previous boot. It comes first, so that it erases nothing that this call learns.
	d.noteBoot()
	d.noteResults()
	// The floors come before the parts, because a person's start counts as a rollback if its image is below the floor.
	d.noteFloors()
	d.noteComposeRuns()
	// The states of the parts come before the commands, because noteCommand compares each note with the previous one to
	// see whether a command has had an effect.
	for _, p := range d.parts {
		d.notePart(p)
	}
	// A command that an earlier call has seen began before any new `edgeraft service` command, so it must not undo that
	// command. A command that is new counts as the later one, so that a stop right after `edgeraft service start`
	// stands.
	d.noteCommands(true)
	d.noteServiceCommands()
	d.noteCommands(false)
	// Edits of the data come after all commands, because a start accepts the edits that were made before it.
	d.noteData()
	// This step comes last, because on a standby it discards most of what the steps above have noted.
	d.noteLastHolder()
}

// noteResults paces the retries of failed actions, and notes what has become of a Publish.
func (d *decision) noteResults() {
	for _, r := range d.Results {
		d.mem.notBefore[r.Verb] = 0
		if r.Err != nil {
			d.mem.notBefore[r.Verb] = d.Now + retryPause
		}
		if r.Verb != Publish {
			continue
		}
		if d.mem.run.publishErr = r.Err; r.Err == nil {
			d.mem.sent = r.Record
			d.mem.resendAt = d.Now + retryPause
		}
	}
}

// noteLastHolder tracks whether this device is the last holder. On a standby it discards what a person does to the
// parts, because all parts start on a new holder. The exception is a standby to which the service returns after a
// reboot: that device keeps its images and its stops, and a person's start ends such a stop.
func (d *decision) noteLastHolder() {
	if d.Successor > d.mem.HolderToken {
		d.mem.HolderToken = 0
	}
	if d.Role == Holding || d.Role == Paused {
		d.mem.HolderToken = d.Token
	}
	if d.mem.HolderToken != 0 {
		return
	}
	// From here on the device is a standby. Its data comes from the holder, so the cluster's record describes that
	// data.
	d.mem.Waking = false
	d.mem.Floors = d.mem.ClusterFloors
	if d.Cluster != nil {
		d.mem.Unfinished = d.Cluster.Unfinished
	}
	returns := d.Cluster == nil || d.Cluster.Returns
	for _, p := range d.parts {
		var lasting Note
		if returns {
			lasting = d.mem.Notes[p.Key].keptUntilReturn(p.note)
		}
		lasting.Container = p.note.Container
		lasting.LastStart = LastStart{Start: p.note.Start, StopExplained: true, Early: p.note.Early}
		p.note = lasting
	}
	// The other holder may have upgraded the data. The images that last ran here would then be too old, so the next run
	// follows the tags.
	upgraded := d.mem.Unfinished || d.anyPart(func(p *part) bool { return d.belowFloor(p.note.Image) != nil })
	if !returns || upgraded {
		d.mem.Occasion = Arrival
	}
}

// keptUntilReturn returns what a plain device keeps of a note through a reboot: the image of the part, the finished
// work of a job, and a person's stop. now is the note after this call, in which a start may have ended the stop.
func (n Note) keptUntilReturn(now Note) Note {
	lasting := Note{Image: n.Image, Accepted: n.Accepted, Done: n.Done, ImageChanged: n.ImageChanged, LeftOut: n.LeftOut}
	stopped := n.Hold == WasStopped || n.Hold == NotMade
	if stopped && now.Hold != "" {
		lasting.Hold = n.Hold
	}
	return lasting
}

// pause decides while the parts are frozen. A part that was not yet steady begins its count again, because frozen time
// proves nothing. A Publish that failed in the outage is forgotten, or it would let an unrecorded image start.
func (d *decision) pause() {
	d.mem.run.paused = d.Now
	d.mem.run.publishErr = nil
	d.mem.run.failedChecks = 0
	for _, p := range d.parts {
		if rs := &p.note.restarts; d.Now-rs.upSince < steadyRun {
			rs.upSince = 0
		}
	}
}

// leave decides just before the driver stops all parts. Those stops are marked as explained, or they would pass for a
// person's.
func (d *decision) leave() {
	d.mem.Stage = Closing
	for _, p := range d.parts {
		p.note.StopExplained = true
	}
	// A Publish goes on, because the next holder needs the record.
	d.cancel(func(v Verb) bool { return v != Publish })
}

// finishPlan fills in the summaries of the plan, and stores the notes in its memory.
func (d *decision) finishPlan() {
	d.plan.KeptImages, d.plan.Unfit = d.chooseImages()
	d.plan.AwaitsPerson = d.anyPart(d.awaitsPerson)
	d.plan.Dormant = d.plan.AwaitsPerson && !d.anyPart(d.willRun)
	d.plan.Resting = d.resting()
	notes := map[string]Note{}
	// While systemd or dockerd is silent, Facts.Parts lacks the replicas, and their notes must not be lost.
	if d.anyPart(isUnknown) {
		maps.Copy(notes, d.mem.Notes)
	} else {
		d.mem.hasSeenParts = true
		d.mem.Upgrading = d.doing(isVerb(Upgrade))
	}
	for _, p := range d.parts {
		notes[p.Key] = p.note
		if p.Unit && d.listensTo(p) {
			d.plan.Listen = append(d.plan.Listen, p.Key)
		}
	}
	d.mem.Notes = notes
}

// listensTo reports whether the driver must listen for a person's commands for a unit. Only the last holder listens,
// because commands on a standby do not count.
func (d *decision) listensTo(p *part) bool {
	if d.mem.HolderToken == 0 || p.State.Active() {
		return false
	}
	return !d.busyWith(p)
}

func (d *decision) anyPart(is func(*part) bool) bool { return slices.ContainsFunc(d.parts, is) }

// named returns the parts with these names, including all their replicas.
func (d *decision) named(names ...string) []*part {
	return slices.DeleteFunc(slices.Clone(d.parts), func(p *part) bool { return !slices.Contains(names, p.Name) })
}

func (d *decision) containers() []*part { return slices.DeleteFunc(slices.Clone(d.parts), isUnit) }

func isUnit(p *part) bool    { return p.Unit }
func isUnknown(p *part) bool { return p.State == Unknown }
func isLoose(p *part) bool   { return p.Loose }
func isHeld(p *part) bool    { return p.note.held() }

func (d *decision) do(a Action) { d.plan.Actions = append(d.plan.Actions, a) }

// try adds an action for the whole service to the plan, unless an action with the same verb is under way or has just
// failed.
func (d *decision) try(a Action) {
	if !d.doing(isVerb(a.Verb)) && d.reachedOrWakeAt(d.mem.notBefore[a.Verb]) {
		d.do(a)
	}
}

func isVerb(verb Verb) func(Verb) bool { return func(v Verb) bool { return v == verb } }

// doing reports whether an action of a kind is under way, or is in this plan.
func (d *decision) doing(kind func(Verb) bool) bool {
	return slices.ContainsFunc(slices.Concat(d.Busy, d.plan.Actions), func(a Action) bool { return kind(a.Verb) })
}

func (d *decision) cancel(kind func(Verb) bool) {
	d.plan.Cancel = slices.DeleteFunc(slices.Clone(d.Busy), func(a Action) bool { return !kind(a.Verb) })
}

func (d *decision) result(kind func(Verb) bool) (r Result, found bool) {
	if i := slices.IndexFunc(d.Results, func(r Result) bool { return kind(r.Verb) }); i >= 0 {
		return d.Results[i], true
	}
	return r, false
}

// busyWith reports whether an action for a part is under way, or is in this plan.
func (d *decision) busyWith(p *part) bool {
	return slices.ContainsFunc(slices.Concat(d.Busy, d.plan.Actions), func(a Action) bool { return a.concerns(p) })
}

func (a Action) concerns(p *part) bool {
	return slices.ContainsFunc(a.Parts, func(other Part) bool { return other.Key == p.Key })
}

// reachedOrWakeAt reports whether a time has come. If it has not, the plan asks for a call of Decide at that time.
func (d *decision) reachedOrWakeAt(t time.Duration) bool {
	if d.Now >= t {
		return true
	}
	if d.plan.Next == 0 || t < d.plan.Next {
		d.plan.Next = t
	}
	return false
}

func (d *decision) log(format string, args ...any) {
	d.plan.Log = append(d.plan.Log, fmt.Sprintf(format, args...))
}
