package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/service/fence"
)

// `docker compose up -d` on the last holder starts the service, also outside of a run. Its containers may be migrating
// the data by then, so they are frozen until this device has the lock, and the next run continues them.

// earlyFor is the time for which frozen containers wait for that run.
const earlyFor = 10 * time.Minute

// The reasons why such containers are stopped.
var (
	errStandby = errors.New("this device is a standby")
	errNoRun   = errors.New("this device has not got the lock in time")
)

// earlyStart is a start by a person outside of a run. It is replaced while busy is held, and never changed.
type earlyStart struct {
	seen     time.Time
	groups   []fence.Slice // of the frozen containers
	started  []string      // the IDs of all that were frozen
	admitted bool          // the data was checked under a process
	ordered  bool          // the cluster knows that the service is to run, so a later stop stands
}

// fate is what becomes of the containers that a person has made outside of a run.
type fate int

const (
	replaced  fate = iota // by stopped ones in the slice
	untouched             // nobody has started the service
	continued             // by the next run
)

// outsideRun has all that decides a fate.
type outsideRun struct {
	made    []compose.HandMade
	ours    bool // the next run may be on this device, and on the folders as they are
	heard   bool // the cluster has answered since the start of the supervisor
	stopped bool // by `edgeraft service stop`
	waited  time.Duration
}

func (o outsideRun) fate() fate {
	switch {
	case !o.ours || o.waited >= earlyFor:
		return replaced
	case len(o.made) == 0 || (o.stopped && !slices.ContainsFunc(o.made, compose.HandMade.WasStarted)):
		return untouched
	}
	return continued
}

// catchContainers follows each event at once, because an inspection may wait seconds for the cluster.
func (s *supervisor) catchContainers(ctx context.Context) {
	if s.project != nil && s.obstacle(s.facts()) == nil {
		_ = s.tendContainers(ctx) // the inspection tries again, and reports the error
	}
}

// tendContainers carries out the fate of a person's containers, unless a run has them.
func (s *supervisor) tendContainers(ctx context.Context) error {
	if s.project == nil || !s.busy.TryLock() {
		return nil
	}
	defer s.busy.Unlock()
	return s.settleContainers(ctx)
}

// settleContainers is called with busy held.
func (s *supervisor) settleContainers(ctx context.Context) (err error) {
	if f := s.facts(); !s.confined.Load() && s.obstacle(f) == nil {
		// Right after a boot a person may be at work, and no run can begin yet.
		if f.spec() == nil && s.project.checkUnstarted(ctx, s.slice.Annexed()) == nil {
			return nil
		}
		if err := s.replaceLeftovers(ctx); err != nil {
			return err
		}
	}
	early := earlyStart{seen: time.Now()}
	if last := s.project.early.Load(); last != nil {
		early = *last
	}
	f := s.facts()
	obstacle := s.obstacle(f)
	o := outsideRun{ours: obstacle == nil, waited: time.Since(early.seen)}
	if o.ours {
		o.heard = f.order != nil
		o.stopped = o.heard && f.order.Spec.Stopped
		if o.made, err = s.project.describedByHand(ctx); err != nil {
			return err
		}
	}
	switch o.fate() {
	case replaced:
		if o.ours && len(early.groups) > 0 { // the start still counts
			defer s.renewGap()
		}
		return s.confine(ctx, cmp.Or(obstacle, errNoRun))
	case untouched:
		s.project.early.Store(nil)
		return nil
	}
	return s.keepForRun(ctx, early, o)
}

// keepForRun freezes the containers, and has this device call for the lock. The caller holds busy.
func (s *supervisor) keepForRun(ctx context.Context, early earlyStart, o outsideRun) (err error) {
	early.groups = s.freezeContainers(o.made)
	for _, h := range o.made {
		if h.Runs() && !slices.Contains(early.started, h.ID) {
			early.started = append(slices.Clip(early.started), h.ID)
		}
	}
	s.project.early.Store(new(early))
	if s.data != nil && !early.admitted {
		if refusal := s.data.AdmitStarted(ctx); refusal != nil {
			return s.confine(ctx, refusal)
		}
		early.admitted = len(early.groups) > 0
	}
	if o.stopped && !early.ordered {
		err = s.orderStart(ctx)
	}
	early.ordered = o.heard && err == nil
	s.project.early.Store(&early)
	s.hurry.Wake()
	s.replan.Wake()
	return err
}

// obstacle returns the reason why no run here could continue containers that a person starts now.
func (s *supervisor) obstacle(f facts) error {
	return cmp.Or(f.outOfTurn(s.ranLast()), s.slice.CheckFreeze())
}

// outOfTurn returns the reason why the next run is not that of this device.
func (f facts) outOfTurn(ranLast bool) error {
	if f.order == nil && ranLast {
		return nil // the other devices may still be booting
	}
	f.byHand = true
	if err := f.notReady(); err != nil {
		return err
	}
	if !ranLast || (f.order.Holder != "" && f.order.Holder != f.order.Device) {
		return errStandby
	}
	return nil
}

// orderStart has the effect of `edgeraft service start`.
func (s *supervisor) orderStart(ctx context.Context) error {
	err := s.project.redefine(ctx, func(spec *service.Spec) (changed bool) {
		changed = spec.Stopped
		spec.Stopped = false
		return changed
	})
	if err != nil {
		return fmt.Errorf("start the service for the containers that were started by hand: %w", err)
	}
	logf("the service is started, because its containers were")
	return nil
}

// freezeContainers freezes containers that are no part of the slice, and returns their groups. The guard
// would kill a part of the slice that has no lease.
func (w *workload) freezeContainers(made []compose.HandMade) (groups []fence.Slice) {
	for _, h := range made {
		// An error means that the container does not run.
		if group, err := w.slice.ScopeOf(h.PID, h.Scope()); err == nil && group.Freeze(true) == nil {
			groups = append(groups, group)
		}
	}
	return groups
}

// frozenEarly returns the groups of the containers that wait for a run.
func (w *workload) frozenEarly() []fence.Slice {
	if w.project == nil {
		return nil
	}
	if early := w.project.early.Load(); early != nil {
		return early.groups
	}
	return nil
}

// frozenFor returns the time for which containers have waited for a run, or 0.
func (w *workload) frozenFor() time.Duration {
	if early := w.project.early.Load(); early != nil && len(early.groups) > 0 {
		return time.Since(early.seen)
	}
	return 0
}

// thawEarly leaves nothing frozen behind a supervisor that ends.
func (w *workload) thawEarly() {
	for _, group := range w.frozenEarly() {
		_ = group.Freeze(false) // it may have ended
	}
}

// continueEarly puts the frozen containers under the lease of an open run, and thaws them.
func (r *run) continueEarly(ctx context.Context) error {
	if err := r.slice.Annex(r.frozenEarly()); err != nil {
		return fmt.Errorf("fence the containers that were started by hand: %w", err)
	}
	r.fenceHandMade(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.applyFreeze()
}
