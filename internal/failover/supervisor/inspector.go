package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
)

const (
	// inspectEvery is the pause between two inspections. inspectSoon is that pause after a problem, and
	// inspectPause the least one.
	inspectEvery = 10 * time.Second
	inspectSoon  = 2 * time.Second
	inspectPause = 250 * time.Millisecond
	// soonFor is the time after a change of the role for which a device waits for a profile at the pace of inspectSoon.
	soonFor = time.Minute
	// warnAfter is the time for which a holder has a problem before it warns. Docker may be restarting.
	warnAfter = 10 * time.Second
	// followEvery is the pause between two attempts to accept the same definition.
	followEvery = time.Minute
)

// inspector finds out whether this device could run the service. It has its own goroutine, because
// systemd and dockerd may hang.
type inspector struct {
	*supervisor
	files     *conffile.Reader
	reference *reference
	began     time.Time
	served    bool // as in powerReturn
	// asked is the time of the last question to the holder.
	asked time.Time
	// held tells whether the device had the lock at the last inspection, and changedRole since when.
	held        bool
	changedRole time.Time
	// repairs counts the problems that have gone.
	repairs  int
	yields   bool
	lastFine time.Time
	// unaddressed is the time since which the service runs here without its virtual IP, or zero.
	unaddressed time.Time
	wasStopped  bool // the service, at the last inspection
	variables   variablesWatch
	written     dataWatch
	puller      puller
	dependents  dependents
	followed    struct {
		version uint64
		at      time.Time
	}
}

func newInspector(s *supervisor) *inspector {
	i := &inspector{
		supervisor: s, yields: s.accepted.Yields, began: time.Now(), lastFine: time.Now(), changedRole: time.Now(),
		written:   dataWatch{left: loadLeftData(failover.LeftDataFile(s.name))},
		files:     &conffile.Reader{Follows: s.accepted.Spec.Data},
		reference: openReference(s.agent, s.accepted.Spec, failover.ReferenceFile(s.name), failover.ProvenFile(s.name)),
	}
	i.reference.recall(s.last.hold.Load())
	return i
}

func (i *inspector) run(ctx context.Context) {
	for ctx.Err() == nil {
		next := inspectEvery
		if settled := i.inspect(ctx); !settled {
			next = inspectSoon
		}
		i.follow(ctx)
		rested := time.Now().Add(inspectPause)
		select {
		case <-i.reinspect:
			clock.Sleep(ctx, time.Until(rested))
			i.reinspect.Take() // the next inspection also covers the events of that pause
		case <-tick.Within(next):
		case <-ctx.Done():
		}
	}
}

// inspect looks at this device once, and reports whether the next look can wait.
func (i *inspector) inspect(ctx context.Context) (settled bool) {
	if holds := i.reporter.Holds(); holds != i.held {
		i.held = holds
		i.changedRole = time.Now()
	}
	decided := i.reconciler.refresh(ctx)
	if i.project != nil && (i.held || i.stopped()) {
		_ = i.project.Load().GiveSpareNames(ctx) // the next inspection repeats it, and reports a silent dockerd
		i.project.adopt(ctx)
	}
	if i.project != nil && i.held {
		i.project.adoptRemoval(ctx)
	}
	o := i.observe(ctx, i.files)
	o.profile.Jobs = i.tendDependents(ctx)
	i.reference.redefine(i.acceptedSpec())
	i.reference.follow(i.order.Load())
	o.problem = cmp.Or(decided.unconfined(), o.problem, o.lacksDevice(i.ranLast()), i.yield(ctx))
	o.address = i.tendAddress(ctx)
	// A new standby is not ready before it has asked. Any other does not wait for a holder that may be dead.
	if i.reference.theirs == nil {
		i.askHolder(ctx)
	}
	v := i.publish(ctx, o)
	if i.askHolder(ctx) {
		v = i.publish(ctx, o)
	}
	if i.project != nil {
		i.tendImages(ctx)
	}
	sound := v.problem == nil && o.address == nil
	return sound && (i.reference.settled(i.held) || i.stopped() || time.Since(i.changedRole) > soonFor)
}

func (i *inspector) stopped() bool {
	spec := i.spec()
	return spec != nil && spec.Stopped
}

// askHolder reports whether the holder's profile has changed.
func (i *inspector) askHolder(ctx context.Context) bool {
	if i.reporter.Holds() || time.Since(i.asked) < inspectSoon {
		return false
	}
	defer func() { i.asked = time.Now() }()
	return i.reference.fetch(ctx)
}

// publish gives the result of an inspection to the supervisor and to the agent.
func (i *inspector) publish(ctx context.Context, o observation) readiness {
	holds := i.reporter.Holds()
	differences := append(o.profile.Missing(i.files.Follows), missingLinks(i.newestSpec())...)
	var kept error
	var leftBehind []api.ServiceWarning
	if o.whole {
		compared := i.reference.compare(o.profile).Without(i.meant())
		kept = i.reference.note(time.Now(), o.profile, i.reporter.State(), len(compared) == 0)
		if i.reference.theirs != nil {
			differences = append(differences, slices.DeleteFunc(slices.Clone(compared), i.reference.isAhead)...)
		}
		if !holds {
			leftBehind = i.reference.leftBehind(compared)
		} else if changes := i.reference.changesOfStandIn(o.profile).Without(i.meant()); len(changes) > 0 {
			i.stay(ctx, changes[0].Subject)
		}
	}
	v := weigh(i.name, differences.Without(i.meant()), holds)
	v.problem = cmp.Or(o.problem, v.problem, i.awaitRouter(ctx, o.address != nil))
	v.unfreezable = o.unfreezable
	v.packages = failover.PackagesOf(o.profile)
	v.noAddress = o.address != nil
	if last := i.inspected.Load(); last != nil {
		if last.problem != nil && v.problem == nil {
			i.repairs++
		}
		if !o.whole {
			v.unfreezable = cmp.Or(v.unfreezable, last.unfreezable)
			v.packages, _ = failover.WithImages(last.packages, v.packages, i.accepted.Spec.Units)
		}
	}
	v.revision = fmt.Sprint(i.repairs, o.profile.Revision())
	i.reporter.Update(func(r *api.ProgramReport) {
		r.Version = o.profile.Versions()
		r.Differs = v.differs
	})
	i.inspected.Store(&v)
	i.replan.Wake() // the warnings may run Compose, and a lock stays reserved for a restart only briefly
	i.recordPackages(ctx)
	warnings := slices.Concat(i.addressWarnings(o.address), i.warnings(ctx), i.pullWarnings(), leftBehind, i.folderWarnings(ctx))
	for _, fault := range o.faults.Without(i.meant()) {
		warnings = append(warnings, api.ServiceWarning{Cause: api.CauseSetupFault, Subject: fault.Subject, Text: fault.Text})
	}
	if kept != nil {
		warnings = append(warnings, api.ServiceWarning{Cause: api.CauseProfileUnsaved, Text: kept.Error()})
	}
	warnings = append(warnings, i.dependentWarnings(ctx)...)
	warnings = append(warnings, i.gateWarnings()...) // last, because a report has room for only a few
	i.reporter.Update(func(r *api.ProgramReport) { r.Warnings = warnings })
	return v
}

// meant returns the differences that a person has accepted.
func (i *inspector) meant() []string { return i.newestSpec().Meant }

// newestSpec returns the cluster's definition, or the accepted one while that is unknown.
func (i *inspector) newestSpec() service.Spec {
	if spec := i.spec(); spec != nil {
		return *spec
	}
	return i.accepted.Spec
}

// spec returns the cluster's definition, or nil.
func (i *inspector) spec() *service.Spec {
	if order := i.order.Load(); order != nil {
		return order.Spec
	}
	return nil
}

// yield implements failover.Accepted.Yields, until the service has had a holder or no unprotected copy.
func (i *inspector) yield(ctx context.Context) error {
	if !i.yields {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status, err := i.agent.Status(ctx)
	if err != nil {
		return err
	}
	s, _ := service.Find(status.Services, i.name)
	for _, w := range s.Warnings {
		if w.Code == api.WarningUnprotected && s.Device == "" {
			return fmt.Errorf("%s runs it unprotected; type there: sudo edgeraft service add %s", w.DeviceName, i.name)
		}
	}
	i.yields = false
	return nil
}

func (i *inspector) warnings(ctx context.Context) (all []api.ServiceWarning) {
	accept := "sudo edgeraft service add " + i.name
	f := i.facts()
	if i.project != nil {
		all = i.projectWarnings(ctx, f)
	}
	if err := f.notReady(); err == nil || !f.holds || f.shutsDown() {
		i.lastFine = time.Now()
	} else if time.Since(i.lastFine) >= warnAfter && (len(all) == 0 || f.older == nil) {
		why := reason.Of(err)
		all = append(all, api.ServiceWarning{Cause: why.Cause, Subject: why.Subject, Text: err.Error()})
	}
	if spec, why := i.spec(), i.readiness().unfreezable; spec != nil && service.Freezes(*spec) && why != nil {
		all = append(all, api.ServiceWarning{Cause: api.CauseUnfreezable, Text: "--freeze has no effect: " + why.Error(), Next: accept + " --freeze=false --fast=false"})
	}
	if i.runsDocker() {
		all = append(all, api.ServiceWarning{Cause: api.CauseEscapes, Text: systemd.ErrEscapes.Error()})
	}
	for _, key := range i.reconciler.latest.Load().NeverHealthy {
		all = append(all, api.ServiceWarning{
			Cause: api.CauseNeverHealthy, Subject: key, Next: "sudo edgeraft service logs " + i.name,
			Text: "the container " + key + " has failed its own health check ever since its start, and runs on",
		})
	}
	state := i.reporter.State()
	down := i.ranLast() && !i.stopped() && (!f.holds || state == api.ServiceFailing)
	return append(all, i.stopWarnings(down)...)
}

// follow accepts a changed definition for --follow. The command restarts this supervisor, so it runs in a
// unit of its own.
func (i *inspector) follow(ctx context.Context) {
	spec := i.spec()
	if !i.accepted.Follow || spec == nil || len(service.Unaccepted(*spec, i.acceptedSpec())) == 0 {
		return
	}
	if spec.Version == i.followed.version && time.Since(i.followed.at) < followEvery {
		return
	}
	if failover.Changes.Held() {
		return // the change may come from this device, whose command then accepts it
	}
	program, err := os.Executable()
	if err == nil {
		_, err = command.Output(ctx, "systemd-run", "--quiet", "--collect", "--unit=edgeraft-follow@"+i.name+".service",
			program, "service", "add", "--socket="+i.accepted.Agent, i.name)
	}
	if err != nil { // the command for the previous definition may still run
		logf("the new definition is not accepted yet: %v", err)
		return
	}
	i.followed.version = spec.Version
	i.followed.at = time.Now()
}
