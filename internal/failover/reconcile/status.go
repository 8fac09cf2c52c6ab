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
func (p Part) Sentence() string { return p.title() + " " + p.StateText }

// tell reports a part with words that follow its name.
func (d *decision) tell(p *part, why Reason, standing Standing, words string) {
	d.report(p, why, standing, p.title()+" "+words)
}

// report notes why a part does not serve, and makes that the status of the service if the part is the worst so far.
// Among parts of equal standing, the weight puts a cause before its effects: first a part that waits for a person, then
// a part that a person has started, and last a part that only waits for another.
func (d *decision) report(p *part, why Reason, standing Standing, detail string) {
	d.plan.Why[p.Key] = why
	weight := 2
	switch {
	case why == Queued || why == HeldBack:
		weight = 1
	case d.awaitsPerson(p):
		weight = 4
	case d.staysForRepair(p):
		weight = 3
	}
	s := &d.plan.Status
	if cmp.Or(cmp.Compare(standing, s.Standing), cmp.Compare(weight, d.statusWeight)) > 0 {
		d.statusWeight = weight
		s.Standing = standing
		s.Detail = detail
		s.AwaitsPerson = d.awaitsPerson(p)
		s.Partial = broken(p) && !d.personIsAtWork()
	}
}

func (d *decision) tellHold(p *part) {
	d.plan.PartsChanging = d.plan.PartsChanging || p.Unit
	switch hold := p.note.Hold; {
	case hold == WasEdited:
		d.report(p, hold, Failing, "its files were changed while it was down, perhaps by a restore; it "+waitsFor(p))
	case hold == JobFailed && p.State == Ended:
		d.tell(p, hold, Failing, waitsForUp+", and has "+p.StateText)
	case hold == JobFailed:
		d.report(p, hold, Failing, "a migration has not finished; after a repair or restore of the data, it "+waitsForUp)
	case hold == Packages || d.handsOver(p):
		d.tell(p, hold, Starting, "was stopped")
	case p.Unit:
		d.tell(p, hold, Starting, "was stopped, and "+waitsForSystemctl)
	case p.State == Absent && !p.note.LeftOut:
		d.tell(p, hold, Starting, "was removed, and "+waitsForUp)
	case p.note.restarts.started && !d.outdated(p):
		d.tell(p, hold, Starting, "was stopped, and "+service.WaitsFor+"docker start`")
	default:
		d.tell(p, hold, Starting, waitsForUp)
	}
}

func (d *decision) tellTrouble(p *part) {
	rs := p.note.restarts
	detail := rs.cause
	if rs.endStanding == Failing && d.staysForRepair(p) {
		detail += "; it was started by hand, so it stays on this device for your repair"
	}
	d.report(p, Crashed, max(rs.endStanding, Starting), detail)
}

// underway reports a part that is starting or ending.
func (d *decision) underway(p *part) {
	d.plan.PartsChanging = d.plan.PartsChanging || !p.State.hung()
	switch rs := p.note.restarts; {
	case rs.endStanding == Failing:
		d.tellTrouble(p)
	case rs.periodic:
	case p.State.Active() && p.StateText != "":
		d.tell(p, Underway, Starting, p.StateText)
	default:
		d.tell(p, Underway, Starting, "starts")
	}
}
