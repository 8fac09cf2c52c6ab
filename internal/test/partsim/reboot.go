package partsim

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// This file has the orderly reboot, and the judge's view of the way home.

// rebootTime is long enough for a standby to take over.
const rebootTime = 30 * time.Second

var errReserved = errors.New("the service is reserved for another device")

func (d *device) id() string { return strconv.Itoa(d.index) }

func (w *world) reboot() {
	w.pass(restartTime)
	d := w.home
	if d.super == nil {
		return
	}
	heard := w.holds(d) && !w.cluster.cut && !w.cluster.Halted
	if heard {
		failover.Leave(&w.cluster.way, d.id(), d.super.plan.Dormant)
		w.announce()
	}
	w.judge.shutsDown(d, heard)
	d.rebooting = true
	d.super.quit()
}

func (s *supervisor) noteArrival() {
	arrived := s.role == reconcile.Holding && !s.rebooting
	if !arrived || s.w.cluster.cut {
		return
	}
	s.w.judge.forgetAbsence(s.device)
	if failover.Arrive(&s.w.cluster.way, s.id()) {
		s.w.announce()
	}
}

func (s *supervisor) preference() lease.Preference {
	if failover.Returns(s.w.cluster.way, s.id()) && service.MayTakeBack(s.w.status(), s.id()) {
		return lease.Here
	}
	return lease.Anywhere
}

// status has what a device asks its agent before it takes the service back.
func (w *world) status() api.Service {
	found := api.Service{Spec: &w.cluster.way, Device: w.home.id()}
	if w.home.super != nil && w.home.super.plan.Status.AwaitsPerson {
		found.Cause = api.CauseAwaitsPerson
	}
	for _, d := range w.devices {
		if d != w.home && d.super != nil {
			found.Standbys = append(found.Standbys, api.Standby{Device: d.id(), Ready: d.super.unfit() == nil, Failed: d.super.reported == api.ServiceFailing})
		}
	}
	return found
}

// awaitsReturn reports whether only time keeps the service from coming back to this device.
func (s *supervisor) awaitsReturn() bool {
	runsElsewhere := s.device != s.w.home && s.w.home.gate
	return runsElsewhere && s.couldRun() && s.preference() == lease.Here
}

// absence is a plain device from the shutdown on.
type absence struct {
	device *device
	plain  *host
	waits  bool // the owner had stopped all parts
}

// shutsDown follows an orderly shutdown. heard is false without a quorum or a lock, when it is like a power cut.
func (j *judge) shutsDown(d *device, heard bool) {
	j.mayMove = true
	if !heard {
		return
	}
	atRest := len(j.w.owner.unseen) == 0 && d.gate && !slices.ContainsFunc(d.slots, (*slot).runs)
	stopped := !slices.ContainsFunc(j.plain.slots, wanted)
	stays := j.w.Waits || !d.setup.Units
	j.forgetAbsence(d)
	j.absences = append(j.absences, &absence{device: d, plain: j.plain, waits: atRest && stopped && stays})
}

func (j *judge) absenceOf(d *device) *absence {
	if i := slices.IndexFunc(j.absences, func(a *absence) bool { return a.device == d }); i >= 0 {
		return j.absences[i]
	}
	return nil
}

// forgetAbsence also forgets the later ones, whose devices have only stood in.
func (j *judge) forgetAbsence(d *device) {
	if i := slices.Index(j.absences, j.absenceOf(d)); i >= 0 {
		j.absences = j.absences[:i]
	}
}

// place follows a person's choice of a device.
func (w *world) place(d *device) {
	failover.Place(&w.cluster.way, d.id())
	w.judge.absences = slices.DeleteFunc(w.judge.absences, func(a *absence) bool { return a.device != d })
}

// overruleAbsences follows a command of edgeraft, which is for all parts on all devices.
func (j *judge) overruleAbsences() {
	for _, a := range j.absences {
		a.plain = nil
		a.waits = false
	}
}

// returned gives the plain device back what it had at the shutdown. After an upgrade elsewhere, only the stops remain.
func (j *judge) returned(a *absence) {
	j.startAll()
	if a.plain == nil {
		return
	}
	upgraded := j.w.cluster.Unfinished || slices.ContainsFunc(a.plain.slots, func(s *slot) bool { return s.exists() && s.image.version < j.floor[s.Name] })
	for i, before := range a.plain.slots {
		s := j.plain.slots[i]
		if stopped := !before.Job && !wanted(before) && !before.edited; stopped {
			j.plain.stop(s)
			s.start = before.start
		}
		switch {
		case upgraded:
		case before.exists():
			s.image = before.image
		default:
			j.plain.remove(s)
		}
	}
}

// checkHome judges a world that has settled.
func (j *judge) checkHome() {
	attended := slices.ContainsFunc(j.plain.slots, func(s *slot) bool { return !s.Job && !wanted(s) })
	for _, a := range j.absences {
		ready := a.device.super != nil && a.device.super.unfit() == nil
		if ready && j.w.home.gate && !attended && !j.w.home.super.plan.AwaitsPerson {
			j.w.fail("the service does not return after a reboot")
		}
	}
}
