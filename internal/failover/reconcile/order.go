package reconcile

import "slices"

// This file has rule 3. Compose refuses a cycle of needs, and units need only earlier ones, so each search ends.

// stuck reports whether a part will not run before a person does something about that part itself.
func (d *decision) stuck(p *part) bool {
	switch {
	case p.note.held():
		return true
	case p.State.Active() || p.State == Unknown:
		return false
	case p.note.Done || d.m.Stage != Open:
		return false
	}
	return p.State == Absent || d.outdated(p)
}

// awaitsPerson is stuck without the units whose stop moves the service.
func (d *decision) awaitsPerson(p *part) bool { return d.stuck(p) && !d.handsOver(p) }

// stuckNeed returns a stuck part that p needs, also through other parts that are down, or nil.
func (d *decision) stuckNeed(p *part) *part {
	for _, need := range p.Needs {
		for _, other := range d.named(need.Name) {
			switch {
			case need.Optional, other.note.LeftOut:
			case d.stuck(other):
				return other
			case !other.State.Active():
				if found := d.stuckNeed(other); found != nil {
					return found
				}
			}
		}
	}
	return nil
}

// heldBackBy returns the stuck part for whose sake p stays down, or nil. As on a plain device, a restart needs nothing.
func (d *decision) heldBackBy(p *part) *part {
	for _, other := range d.named(p.Pulls...) {
		if other.note.held() {
			return other
		}
	}
	if p.note.history.begun {
		return nil
	}
	found := d.stuckNeed(p)
	switch {
	case found != nil && found.note.Hold == JobFailed:
		return found
	case p.note.Asked:
		return nil
	case found == nil && !p.note.Trial:
		return d.stoppedClient(p)
	}
	return found
}

// stoppedClient returns a stopped part that awaits a job, unless another one awaits it too. A migration must not precede a restore.
func (d *decision) stoppedClient(job *part) (found *part) {
	for _, p := range d.parts {
		if !slices.Contains(p.Needs, Need{Name: job.Name, Until: Completed}) {
			continue
		}
		if !p.note.held() {
			return nil
		}
		found = p
	}
	return found
}

// comes reports whether a part runs, or will do so without a person.
func (d *decision) comes(p *part) bool {
	if d.stuck(p) || finished(p) {
		return false
	}
	return p.State.Active() || d.heldBackBy(p) == nil
}

func finished(p *part) bool { return p.note.Done && !p.note.Asked }

// delays reports whether a part is on its way to a milestone.
func (d *decision) delays(p *part, until Milestone) bool {
	switch {
	case finished(p): // what the job needs stands for what its dependents need
		return d.predecessor(p) != nil
	case !d.comes(p):
		return false
	case until == Completed:
		return true
	case until == Started:
		return !p.note.history.begun || d.busyWith(p)
	}
	return p.State != Up && !d.neverHealthy(p)
}

// predecessor returns a part for which the start of p waits, or nil. A plain device boots without waiting for a part that
// keeps failing. But a migration must not fail for that part, and nothing may start before its migration.
func (d *decision) predecessor(p *part) *part {
	for _, need := range p.Needs {
		migration := pendingJob(p) || need.Until == Completed
		for _, other := range d.named(need.Name) {
			passesBy := keepsFailing(other) && !migration
			if !passesBy && d.delays(other, need.Until) {
				return other
			}
		}
	}
	return nil
}

// resting returns Plan.Resting. An edit alone is no stop, because the folder may have been lost.
func (d *decision) resting() bool {
	stopped := func(p *part) bool {
		onlyEdited := !p.Unit && p.note.Hold == WasEdited
		return p.note.held() && !onlyEdited
	}
	return d.some(stopped) && !slices.ContainsFunc(d.containers(), d.comes)
}
