package reconcile

import "slices"

// This file has rule 3. Compose refuses a cycle of needs, and a unit needs only earlier units, so each recursion here
// ends.

// stuck reports whether a part will not run before a person does something about that part itself.
func (d *decision) stuck(p *part) bool {
	switch {
	case p.note.held():
		return true
	case p.State.Active() || p.State == Unknown:
		return false
	case p.note.Done || d.mem.Stage != Open:
		return false
	}
	return p.State == Absent || d.outdated(p)
}

// awaitsPerson reports whether a part is stuck, and waits on this device. A stopped unit that moves the service does
// not wait.
func (d *decision) awaitsPerson(p *part) bool { return d.stuck(p) && !d.handsOver(p) }

// stuckNeed returns a stuck part that p needs, directly or through other parts that are down, or nil.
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

// heldBackBy returns the stuck part for whose sake p stays down, or nil.
func (d *decision) heldBackBy(p *part) *part {
	// systemd would start these units together with p, and so undo a person's stop.
	for _, other := range d.named(p.PullsIn...) {
		if other.note.held() {
			return other
		}
	}
	// As on a plain device, a restart does not look at the needs of a part.
	if p.note.restarts.started {
		return nil
	}
	found := d.stuckNeed(p)
	switch {
	// A person may start a part without what it needs, but not past a failed migration.
	case found != nil && found.note.Hold == JobFailed:
		return found
	case p.note.StartRequested:
		return nil
	case found == nil && !p.note.Unsteady:
		return d.heldDependent(p)
	}
	return found
}

// heldDependent returns a part that awaits a job, if all parts that await it are held, and nil otherwise. The job then
// stays down too, because the person may be restoring the data, and a migration must not run before that restore.
func (d *decision) heldDependent(job *part) (found *part) {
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

// willRun reports whether a part runs, or will run without a person's help.
func (d *decision) willRun(p *part) bool {
	if d.stuck(p) || finished(p) {
		return false
	}
	return p.State.Active() || d.heldBackBy(p) == nil
}

func finished(p *part) bool { return p.note.Done && !p.note.StartRequested }

// isOnItsWayTo reports whether a part has not reached a milestone yet, but will do so without a person's help.
func (d *decision) isOnItsWayTo(p *part, until Milestone) bool {
	switch {
	// A finished job passes its own needs on, so that its dependents also wait for the database that the job needed.
	case finished(p):
		return d.awaitedPart(p) != nil
	case !d.willRun(p):
		return false
	case until == Completed:
		return true
	case until == Started:
		return !p.note.restarts.started || d.busyWith(p)
	}
	return p.State != Up && !d.neverHealthy(p)
}

// awaitedPart returns a part for which the start of p waits, or nil. As on a plain device at boot, p does not wait for
// a part that keeps failing. Migrations are the exception: a migration must not fail for lack of that part, and no part
// may start before its migration.
func (d *decision) awaitedPart(p *part) *part {
	for _, need := range p.Needs {
		migration := pendingJob(p) || need.Until == Completed
		for _, other := range d.named(need.Name) {
			passesBy := keepsFailing(other) && !migration
			if !passesBy && d.isOnItsWayTo(other, need.Until) {
				return other
			}
		}
	}
	return nil
}

// resting returns Plan.Resting. An edit of the data alone does not count as a stop, because the folder may simply have
// been lost.
func (d *decision) resting() bool {
	stopped := func(p *part) bool {
		onlyEdited := !p.Unit && p.note.Hold == WasEdited
		return p.note.held() && !onlyEdited
	}
	return d.anyPart(stopped) && !slices.ContainsFunc(d.containers(), d.willRun)
}
