package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// retryPause follows an action for the whole service that has failed.
const retryPause = 2 * time.Second

// decision is one call of Decide.
type decision struct {
	Facts
	plan  Plan
	m     *Memory // of the plan
	parts []*part
	// touched says that this call has found a person's command for a container.
	touched      bool
	statusWeight int // of the part that has given the status
}

// part joins what is seen and what is remembered.
type part struct {
	Part
	note Note
}

// Decide changes neither of its arguments.
func Decide(f Facts, m Memory) Plan {
	d := &decision{Facts: f, plan: Plan{Memory: m, Why: map[string]Reason{}}}
	d.m = &d.plan.Memory
	for _, p := range f.Parts {
		if p.Unit && gated(p, m.Notes[p.Key], f.Role) {
			p.State = Stopped
		}
		d.parts = append(d.parts, &part{p, m.Notes[p.Key]})
	}
	d.learn()
	switch d.Role {
	case Down, Preparing:
		d.standBy()
	case Holding:
		d.serve()
	case Paused:
		d.pause()
	case Leaving:
		d.leave()
	}
	d.publish()
	d.conclude()
	return d.plan
}

// gated reports whether a unit only seems active, because systemd has a job for it that the gate will refuse.
func gated(p Part, n Note, role Role) bool {
	hasJob := p.State == Changing || p.State == Stopping
	if !hasJob || role == Holding {
		return false
	}
	wasDown := n.Explained && !n.Live
	return wasDown && cmp.Or(p.Start, n.Start) == n.Start
}

// learn brings the memory up to date. Of two contrary pieces of news, the later step wins.
func (d *decision) learn() {
	d.noteBoot()
	d.noteResults()
	d.noteFloors()
	d.noteOneOffs()
	for _, p := range d.parts {
		d.notePart(p)
	}
	d.noteCommands(true)
	d.noteOrders()
	d.noteCommands(false)
	d.noteData()
	d.noteTurn()
}

func (d *decision) noteResults() {
	for _, r := range d.Results {
		d.m.notBefore[r.Verb] = 0
		if r.Err != nil {
			d.m.notBefore[r.Verb] = d.Now + retryPause
		}
		if r.Verb != Publish {
			continue
		}
		if d.m.run.unpublished = r.Err; r.Err == nil {
			d.m.sent = r.Record
			d.m.resendAt = d.Now + retryPause
		}
	}
}

// noteTurn lets nothing count that a person does on a standby, apart from a start on one to which the service returns.
func (d *decision) noteTurn() {
	if d.Successor > d.m.Turn {
		d.m.Turn = 0
	}
	if d.Role == Holding || d.Role == Paused {
		d.m.Turn = d.Token
	}
	if d.m.Turn != 0 {
		return
	}
	d.m.Waking = false
	d.m.Floors = d.m.Agreed
	if d.Cluster != nil {
		d.m.Unfinished = d.Cluster.Unfinished
	}
	returns := d.Cluster == nil || d.Cluster.Returns
	for _, p := range d.parts {
		var lasting Note
		if returns {
			lasting = d.m.Notes[p.Key].untilReturn(p.note)
		}
		lasting.Container = p.note.Container
		lasting.LastStart = LastStart{Start: p.note.Start, Explained: true, Early: p.note.Early}
		p.note = lasting
	}
	// The other holder may have upgraded the data, for which the images that have last run here are too old.
	upgraded := d.m.Unfinished || d.some(func(p *part) bool { return d.belowFloor(p.note.Image) != nil })
	if !returns || upgraded {
		d.m.Occasion = Arrival
	}
}

// untilReturn keeps what a plain device keeps through a reboot: the image of a part, the work of a job, and a stop that
// nothing has ended.
func (n Note) untilReturn(now Note) Note {
	lasting := Note{Image: n.Image, Accepted: n.Accepted, Done: n.Done, Passed: n.Passed, LeftOut: n.LeftOut}
	stopped := n.Hold == WasStopped || n.Hold == NotMade
	if stopped && now.Hold != "" {
		lasting.Hold = n.Hold
	}
	return lasting
}

// pause lets frozen time prove no start, and an outage excuse no missing record.
func (d *decision) pause() {
	d.m.run.paused = d.Now
	d.m.run.unpublished = nil
	d.m.run.failedChecks = 0
	for _, p := range d.parts {
		if h := &p.note.history; d.Now-h.upSince < steadyRun {
			h.upSince = 0
		}
	}
}

// leave precedes the driver's own stops, which must not pass for a person's.
func (d *decision) leave() {
	d.m.Stage = Closing
	for _, p := range d.parts {
		p.note.Explained = true
	}
	d.cancel(func(v Verb) bool { return v != Publish })
}

func (d *decision) conclude() {
	d.plan.Kept, d.plan.Unfit = d.chooseImages()
	d.plan.Attended = d.some(d.awaitsPerson)
	d.plan.Dormant = d.plan.Attended && !d.some(d.comes)
	d.plan.Resting = d.resting()
	notes := map[string]Note{}
	if d.some(isUnknown) { // its replicas are not among the parts
		maps.Copy(notes, d.m.Notes)
	} else {
		d.m.looked = true
		d.m.Upgrading = d.doing(is(Upgrade))
	}
	for _, p := range d.parts {
		notes[p.Key] = p.note
		if p.Unit && d.listensTo(p) {
			d.plan.Listen = append(d.plan.Listen, p.Key)
		}
	}
	d.m.Notes = notes
}

func (d *decision) listensTo(p *part) bool {
	if d.m.Turn == 0 || p.State.Active() {
		return false
	}
	return !d.busyWith(p)
}

func (d *decision) some(is func(*part) bool) bool { return slices.ContainsFunc(d.parts, is) }

// named returns the parts with these names, with all their replicas.
func (d *decision) named(names ...string) []*part {
	return slices.DeleteFunc(slices.Clone(d.parts), func(p *part) bool { return !slices.Contains(names, p.Name) })
}

func (d *decision) containers() []*part { return slices.DeleteFunc(slices.Clone(d.parts), isUnit) }

func isUnit(p *part) bool    { return p.Unit }
func isUnknown(p *part) bool { return p.State == Unknown }
func isLoose(p *part) bool   { return p.Loose }
func isHeld(p *part) bool    { return p.note.held() }

func (d *decision) do(a Action) { d.plan.Actions = append(d.plan.Actions, a) }

// try begins an action for the whole service, unless one of its kind is under way or has just failed.
func (d *decision) try(a Action) {
	if !d.doing(is(a.Verb)) && d.reached(d.m.notBefore[a.Verb]) {
		d.do(a)
	}
}

func is(verb Verb) func(Verb) bool { return func(v Verb) bool { return v == verb } }

// doing also counts the actions of this plan.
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

// busyWith also counts the actions of this plan.
func (d *decision) busyWith(p *part) bool {
	return slices.ContainsFunc(slices.Concat(d.Busy, d.plan.Actions), func(a Action) bool { return a.concerns(p) })
}

func (a Action) concerns(p *part) bool {
	return slices.ContainsFunc(a.Parts, func(other Part) bool { return other.Key == p.Key })
}

// reached reports whether a time has come, and otherwise asks for a call at that time.
func (d *decision) reached(t time.Duration) bool {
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
