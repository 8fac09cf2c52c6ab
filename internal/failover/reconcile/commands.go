package reconcile

import "slices"

// This file has the cases of rule 1 in which a person's command leaves no trace in the State of a part.

// noteCommands takes either the commands that an earlier call has already seen, or the new ones.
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

// noteCommand takes a command for one part. A stop of a running part is left to the part's State, which shows whether
// the command has worked.
func (d *decision) noteCommand(c Command, p *part) {
	before := d.mem.Notes[p.Key]
	runs := p.State.Active() || p.note.Live
	// The start by edgeraft may have raced with the command. The command may then have found the part down, and would
	// be lost if it were left to the State.
	justStarted := before.Launched && p.note.OwnStart
	raced := justStarted || p.note.Launched
	newlyAsked := p.note.StartRequested && !before.StartRequested
	switch {
	// The person wants the part to run, so an earlier stop must not take it down again.
	case c.Wish == WishStart && runs:
		p.note.StopHeard = false
		if p.note.OwnStart || raced {
			p.note.Hold = ""
		}
		if p.note.Start != before.Start {
			p.note.Unsteady = true
		}
	// A start that has been tried shows in the State. Any other start is remembered if edgeraft may be blocking it.
	case c.Wish == WishStart:
		tried := p.note.Start != before.Start && p.State != Refused
		fresh := !c.Repeated && !tried
		pending := fresh || p.note.Hold == WasStopped
		if pending && d.mayBlockStart(c, p) {
			d.requestStart(p)
		}
	// A start was requested after this stop began, and the later command wins.
	case c.Repeated && newlyAsked:
	case runs && !raced:
		// The State cannot show the stop while dockerd is silent, so the stop is remembered.
		p.note.StopHeard = p.State == Unknown
	case c.Wish == WishRemove:
		d.keepDown(p, NotMade)
	default:
		d.keepDown(p, WasStopped)
	}
}

// mayBlockStart reports whether edgeraft may keep a command from starting a part. In any other case the start shows in
// the part's State, or the command has failed and does not count.
func (d *decision) mayBlockStart(c Command, p *part) bool {
	switch {
	case d.startMustFail(c, p):
		return false
	case p.Unit, d.Role != Holding, d.mem.Stage != Open:
		return true
	}
	return d.anyPart(func(other *part) bool { return other.State == Refused && c.concerns(other) })
}

// startMustFail reports whether a start command would also fail on a plain device. It would if a person has removed the
// container of the part, or of a part for which the same command waits.
func (d *decision) startMustFail(c Command, p *part) bool {
	fails := func(other *part) bool { return c.concerns(other) && d.startMustFail(c, other) }
	hadContainer := p.note.Image.ID != "" || p.note.Hold == NotMade
	removed := p.State == Absent && hadContainer
	return removed || slices.ContainsFunc(p.Needs, func(need Need) bool {
		awaited := need.Until != Started && !need.Optional
		return awaited && slices.ContainsFunc(d.named(need.Name), fails)
	})
}

// hasCommandAtWork reports whether a person's command for a part is still running.
func (d *decision) hasCommandAtWork(p *part) bool {
	return slices.ContainsFunc(d.Commands, func(c Command) bool { return c.AtWork && c.concerns(p) })
}
