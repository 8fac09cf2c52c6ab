package reconcile

import (
	"cmp"

	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	waitsForUp        = service.WaitsFor + "docker compose up -d`"
	waitsForSystemctl = service.WaitsFor + "systemctl start`"
)

func waitsFor(p *part) string {
	if p.Unit {
		return waitsForSystemctl
	}
	return waitsForUp
}

func (p Part) title() string {
	if p.Unit {
		return p.Name
	}
	return "the container " + p.Key
}

// Sentence describes the state of a part for people.
func (p Part) Sentence() string { return p.title() + " " + p.Words }

// tell takes the words that follow the name of the part.
func (d *decision) tell(p *part, why Reason, standing Standing, words string) {
	d.report(p, why, standing, p.title()+" "+words)
}

// report gives the status to the worst part. Among equals, a cause comes before what follows from it.
func (d *decision) report(p *part, why Reason, standing Standing, detail string) {
	d.plan.Why[p.Key] = why
	weight := 2
	switch {
	case why == Queued || why == HeldBack:
		weight = 1
	case d.awaitsPerson(p):
		weight = 4
	case d.onTrial(p):
		weight = 3
	}
	s := &d.plan.Status
	if cmp.Or(cmp.Compare(standing, s.Standing), cmp.Compare(weight, d.statusWeight)) > 0 {
		d.statusWeight = weight
		s.Standing = standing
		s.Detail = detail
		s.AwaitsPerson = d.awaitsPerson(p)
		s.Partial = broken(p) && !d.attended()
	}
}

func (d *decision) tellHold(p *part) {
	d.plan.Changing = d.plan.Changing || p.Unit
	switch hold := p.note.Hold; {
	case hold == WasEdited:
		d.report(p, hold, Failing, "its files were changed while it was down, perhaps by a restore; it "+waitsFor(p))
	case hold == JobFailed && p.State == Ended:
		d.tell(p, hold, Failing, waitsForUp+", and has "+p.Words)
	case hold == JobFailed:
		d.report(p, hold, Failing, "a migration has not finished; after a repair or restore of the data, it "+waitsForUp)
	case hold == Packages || d.handsOver(p):
		d.tell(p, hold, Starting, "was stopped")
	case p.Unit:
		d.tell(p, hold, Starting, "was stopped, and "+waitsForSystemctl)
	case p.State == Absent && !p.note.LeftOut:
		d.tell(p, hold, Starting, "was removed, and "+waitsForUp)
	case p.note.history.begun && !d.outdated(p):
		d.tell(p, hold, Starting, "was stopped, and "+service.WaitsFor+"docker start`")
	default:
		d.tell(p, hold, Starting, waitsForUp)
	}
}

func (d *decision) tellTrouble(p *part) {
	h := p.note.history
	detail := h.cause
	if h.trouble == Failing && d.onTrial(p) {
		detail += "; it was started by hand, so it stays on this device for your repair"
	}
	d.report(p, Crashed, max(h.trouble, Starting), detail)
}

// underway is for a part that starts or ends.
func (d *decision) underway(p *part) {
	d.plan.Changing = d.plan.Changing || !p.State.hung()
	switch h := p.note.history; {
	case h.trouble == Failing:
		d.tellTrouble(p)
	case h.periodic:
	case p.State.Active() && p.Words != "":
		d.tell(p, Underway, Starting, p.Words)
	default:
		d.tell(p, Underway, Starting, "starts")
	}
}
