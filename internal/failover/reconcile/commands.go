package reconcile

import "slices"

// This file has the share of rule 1 that no State shows.

func (d *decision) noteCommands(repeated bool) {
	for _, c := range d.Commands {
		for _, p := range d.parts {
			if c.Repeated == repeated && c.concerns(p) {
				d.noteCommand(c, p)
			}
		}
	}
}

func (c Command) concerns(p *part) bool {
	return slices.Contains(c.Parts, p.Key) || slices.Contains(c.Parts, p.Name)
}

// noteCommand leaves alone a part that the command has found running. Its State tells whether the command has worked.
func (d *decision) noteCommand(c Command, p *part) {
	before := d.m.Notes[p.Key]
	runs := p.State.Active() || p.note.Live
	// edgeraft may have started it behind the command's back.
	justStarted := before.Launched && p.note.Own
	crossed := justStarted || p.note.Launched
	newlyAsked := p.note.Asked && !before.Asked
	switch {
	case c.Wish == WishStart && runs:
		p.note.StopHeard = false
		if p.note.Own || crossed {
			p.note.Hold = ""
		}
		if p.note.Start != before.Start {
			p.note.Trial = true
		}
	case c.Wish == WishStart:
		tried := p.note.Start != before.Start && p.State != Refused
		fresh := !c.Repeated && !tried
		pending := fresh || p.note.Hold == WasStopped
		if pending && d.barsStart(c, p) {
			d.ask(p)
		}
	case c.Repeated && newlyAsked: // that start has come after the beginning of this command
	case runs && !crossed:
		p.note.StopHeard = p.State == Unknown
	case c.Wish == WishRemove:
		d.stop(p, NotMade)
	default:
		d.stop(p, WasStopped)
	}
}

// barsStart reports whether edgeraft may keep a command from starting a part. Any other start shows in its State, or has failed.
func (d *decision) barsStart(c Command, p *part) bool {
	switch {
	case d.failsFor(c, p):
		return false
	case p.Unit, d.Role != Holding, d.m.Stage != Open:
		return true
	}
	return d.some(func(other *part) bool { return other.State == Refused && c.concerns(other) })
}

// failsFor reports whether a person has removed the container of a part, or one for which its start would wait.
func (d *decision) failsFor(c Command, p *part) bool {
	fails := func(other *part) bool { return c.concerns(other) && d.failsFor(c, other) }
	hadContainer := p.note.Image.ID != "" || p.note.Hold == NotMade
	removed := p.State == Absent && hadContainer
	return removed || slices.ContainsFunc(p.Needs, func(need Need) bool {
		awaited := need.Until != Started && !need.Optional
		return awaited && slices.ContainsFunc(d.named(need.Name), fails)
	})
}

// commanded reports whether a person's command is at work on a part.
func (d *decision) commanded(p *part) bool {
	return slices.ContainsFunc(d.Commands, func(c Command) bool { return c.AtWork && c.concerns(p) })
}
