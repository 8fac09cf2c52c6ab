package partsim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// This file turns a host into Facts, and an Action into steps.

// copyTime is the time in which the standbys get the data.
const copyTime = 2 * time.Second

func (s *supervisor) gather() reconcile.Facts {
	w := s.w
	if !w.cluster.cut {
		definition := w.cluster.Cluster
		definition.Returns = failover.Returns(w.cluster.way, s.id())
		s.cluster = &definition
		if w.home != s.device {
			s.successor = w.home.turn
		}
	}
	f := reconcile.Facts{
		Now: s.now - s.bootedAt, Boot: strconv.Itoa(s.boots), Role: s.role, Token: s.token, Successor: s.successor,
		Cluster: s.cluster, AddRequest: strconv.Itoa(s.addition), OnStopWait: w.Waits, HasData: true, Results: s.results, DataEdited: s.edits,
		HasProcess: slices.ContainsFunc(s.slots, (*slot).runs), HasCheck: w.Check,
	}
	if s.role != reconcile.Down && s.outranked() {
		f.Role = reconcile.Leaving
	}
	f.ServiceHealthy = s.reported == api.ServiceRunning && (!w.Check || s.passes())
	f.PackagesChanging = s.upgrading
	if f.DataChosen = s.chosen && s.preparing; f.DataChosen {
		s.chosen = false
		w.judge.imported()
	}
	f.AcceptNames = w.cluster.meant
	f.PartlyApplied = slices.ContainsFunc(s.slots, func(p *slot) bool { return p.exists() && p.settings != s.acceptedSettings })
	f.Barred = s.barred
	f.RollbackReplicated = !w.cluster.cut && f.Now >= s.plan.Memory.RolledBack+copyTime
	if s.edits {
		s.edited = false
	}
	s.edits = false
	s.results = nil
	for _, a := range s.busy {
		f.Busy = append(f.Busy, a.Action)
	}
	for _, c := range s.commands {
		f.Commands = append(f.Commands, *c)
		c.Repeated = true
	}
	s.commands = slices.DeleteFunc(s.commands, func(c *reconcile.Command) bool { return !c.AtWork })
	for _, o := range s.oneOffs {
		f.ComposeRuns = append(f.ComposeRuns, *o)
	}
	f.Parts = make([]reconcile.Part, len(s.slots))
	for i, p := range s.slots {
		f.Parts[i] = s.describe(p)
		p.unseen = false
		p.wasSeen = p.wasSeen || p.exists()
	}
	return f
}

func (s *supervisor) describe(p *slot) reconcile.Part {
	f := reconcile.Part{Key: p.Name, Name: p.Name, Unit: s.setup.Units, Needs: p.DependsOn, StateText: "is unknown"}
	f.Policy = reconcile.Policy{Restarts: p.Restart != "", Always: p.Restart != "", AtBoot: p.Restart == "always"}
	if p.Job {
		f.Work = reconcile.Awaited
	}
	if p.Restart == "on-failure" {
		f.Work = reconcile.Finishes
		f.Policy.Always = false
	}
	if s.dockerDown {
		return f
	}
	f.State = p.state
	f.StateText = stateNames[p.state]
	f.Exit = p.exit
	if p.start != 0 {
		f.Start = strconv.Itoa(p.start)
	}
	if f.Unit {
		f.PullsIn = slices.DeleteFunc(s.setup.withNeeds(p.Name), func(name string) bool { return name == p.Name })
		f.RestartsAlong = s.setup.withBound(p.Name)[1:]
		for _, earlier := range s.slots[:slices.Index(s.slots, p)] {
			f.Needs = append(f.Needs, reconcile.Need{Name: earlier.Name, Optional: true})
		}
		return f
	}
	f.Hooked = p.Hooked
	f.Signalled = p.signalled
	for _, other := range s.slots {
		if other.Network == p.Name {
			f.RestartsAlong = append(f.RestartsAlong, other.Name)
		}
	}
	f.Tagged = s.tagged(p, s.accepted).fact(p.Name)
	if p.exists() {
		f.Container = strconv.Itoa(p.id)
		f.Loose = p.loose
		f.Image = p.image.fact(p.Name)
	} else if last := s.plan.Memory.Notes[p.Name].Image; s.images[last.ID] {
		f.Image = last
	}
	return f
}

func (s *supervisor) opsOf(a reconcile.Action) []op {
	switch a.Verb {
	case reconcile.Publish:
		return s.write(func(c *reconcile.Cluster) { c.Record = a.Record })
	case reconcile.Wake:
		return s.write(func(c *reconcile.Cluster) {
			c.Halted = false
			s.w.place(s.device)
			s.w.cluster.freeAt = s.now
		})
	case reconcile.Check:
		return []op{s.check}
	case reconcile.Start, reconcile.Restart:
		s.w.judge.checkStart(s.device, s.slot(nameOf(a.Parts[0])))
		s.w.judge.checkNetwork(s.device, a)
		return s.startOps(a)
	case reconcile.Recreate, reconcile.Upgrade:
		s.w.judge.renews()
	case reconcile.MakeMissing:
		s.w.judge.checkHooks(s.device)
	case reconcile.Stop:
		if s.setup.Units {
			return s.stopJobs([]string{nameOf(a.Parts[0])}, edgeraft)
		}
		return []op{s.onContainer(a.Parts[0], func(p *slot) error {
			s.stop(p)
			return nil
		})}
	}
	return s.makeOps(a)
}

func (s *supervisor) write(change func(*reconcile.Cluster)) []op {
	return []op{func() error {
		if s.w.cluster.cut || s.w.home != s.device {
			return errNoQuorum
		}
		change(&s.w.cluster.Cluster)
		s.w.announce()
		return nil
	}}
}

// onContainer addresses a container by its ID.
func (s *supervisor) onContainer(part reconcile.Part, do func(*slot) error) op {
	p := s.slot(nameOf(part))
	id := p.id
	return s.call(func() error {
		if p.id != id {
			return errDropped
		}
		return do(p)
	})
}

func (s *supervisor) startOps(a reconcile.Action) []op {
	names := []string{nameOf(a.Parts[0])}
	switch {
	case s.setup.Units && a.Verb == reconcile.Start:
		return s.startJobs(names, edgeraft)
	case s.setup.Units:
		return s.restartJobs(names, edgeraft)
	}
	var ops []op
	for _, part := range a.Parts {
		ops = append(ops, s.onContainer(part, func(p *slot) error {
			if !s.gate {
				return errDropped
			}
			if a.Verb == reconcile.Restart {
				s.stop(p)
			}
			return s.startContainer(p, edgeraft)
		}))
	}
	return ops
}

func (s *supervisor) makeOps(a reconcile.Action) (ops []op) {
	ops = append(ops, s.call(always(func() {
		if a.Verb == reconcile.Confine {
			s.adopt()
			for _, p := range s.slots {
				s.stop(p)
			}
		}
	})))
	for _, p := range s.slots {
		planned := s.tagged(p, s.accepted)
		ops = append(ops, s.call(func() error { return s.makeContainer(p, a, planned) }))
	}
	return ops
}

func (s *supervisor) makeContainer(p *slot, a reconcile.Action, planned image) error {
	given, listed := a.Images[p.Name]
	i := imageOf(given)
	settings := s.acceptedSettings
	var needed, loose bool
	switch a.Verb {
	case reconcile.Confine:
		i = p.image
		needed = p.loose
		if p.known {
			settings = p.settings
		}
	case reconcile.MakeMissing:
		needed = listed && !p.exists()
	default:
		i = s.tagged(p, s.accepted)
		if i != planned && i.version != 0 { // a prune has moved no tag
			s.w.judge.pulledInto(p, i)
		}
		loose = a.Verb == reconcile.Upgrade && s.released(p, s.accepted).reference == s.released(p, s.version).reference
		loose = loose && settings == s.settings
		same := p.image == i && p.settings == settings
		needed = !same || p.loose != loose
	}
	if !needed {
		return nil
	}
	if !s.images[i.id()] {
		return errNoImage
	}
	if p.unseen {
		s.w.owner.repeat(s.device, &disturbed, false)
	}
	if p.exists() && p.settings != settings {
		s.w.judge.checkSettings(s.device, p, a.Verb)
	}
	s.create(p, i, loose)
	p.settings = settings
	p.known = true
	p.adopted = true
	s.w.judge.made(s.device, p, a.Verb)
	return nil
}

// nameOf also works if Options.Hide has cleared one of the two.
func nameOf(p reconcile.Part) string { return cmp.Or(p.Name, p.Key) }
