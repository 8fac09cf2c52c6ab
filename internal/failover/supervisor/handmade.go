package supervisor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// `docker compose up -d` makes containers outside of the slice. During a run the fence grows around them. Outside of a
// run they are frozen until the next one, or replaced.

// findHandMade keeps the last ones if dockerd does not answer. The inspection reports that.
func (d *device) findHandMade(ctx context.Context, m *reconcile.Memory) {
	if d.project == nil {
		return
	}
	if made, err := d.project.Load().HandMade(ctx); err == nil {
		d.made = made
		m.MadeFrom = d.project.Load().MadeFrom(m.MadeFrom, made)
	}
}

// fenceLoose reports whether the data has refused them. After an error the next round tries again.
func (d *device) fenceLoose(ctx context.Context, r round) (refused bool) {
	if !r.Early {
		d.admitted = false
		d.refusal = nil
	}
	made := slices.DeleteFunc(slices.Clone(d.made), func(h compose.HandMade) bool { return !h.Described })
	switch r.facts.Role {
	case reconcile.Holding, reconcile.Paused:
		if err := d.run.fence(ctx, made); err != nil && ctx.Err() == nil {
			logf("a container that was started by hand is not fenced yet: %v", err)
		}
	case reconcile.Down, reconcile.Preparing:
		_ = d.slice.Annex(nil) // the guard would kill what a person starts in those groups
		if r.Memory.HolderToken == 0 {
			made = nil // they are being stopped
		}
		d.freezeContainers(made)
		if r.Early {
			_ = endRestarts(ctx, made) // the inspection reports a silent dockerd
			return d.refusesData(ctx)
		}
	}
	return false
}

// refusesData asks once before the containers have a process, and once afterwards.
func (d *device) refusesData(ctx context.Context) bool {
	if d.data == nil || d.admitted {
		return false
	}
	d.refusal = d.data.AdmitStarted(ctx)
	d.admitted = d.refusal != nil || len(d.frozenEarly()) > 0
	return d.refusal != nil
}

// freezeContainers is for containers that are no part of the slice. The guard would kill those that are.
func (w *workload) freezeContainers(made []compose.HandMade) {
	var groups []fence.Slice
	for _, h := range made {
		// An error means that the container does not run.
		if group, err := w.slice.ScopeOf(h.PID, h.Scope()); err == nil && group.Freeze(true) == nil {
			groups = append(groups, group)
		}
	}
	w.early.Store(&groups)
}

// frozenEarly returns the groups of the containers that wait for a run.
func (w *workload) frozenEarly() []fence.Slice { return *cmp.Or(w.early.Load(), new([]fence.Slice)) }

// thawEarly leaves nothing frozen behind a supervisor that ends.
func (w *workload) thawEarly() {
	for _, group := range w.frozenEarly() {
		_ = group.Freeze(false) // it may have ended
	}
}

// fence puts containers under the lease of an open run, and takes their restarts from Docker.
func (r *run) fence(ctx context.Context, made []compose.HandMade) error {
	if len(made) == 0 {
		return nil
	}
	return errors.Join(r.annex(made), endRestarts(ctx, made))
}

// endRestarts keeps a boot or a restart of dockerd from starting the containers without the lease.
func endRestarts(ctx context.Context, made []compose.HandMade) (err error) {
	for _, h := range made {
		if h.Restarts {
			err = errors.Join(err, h.EndRestarts(ctx))
		}
	}
	return err
}

// annex keeps the group of a stopped container, which gets the same one at its next start. After an error it
// still fences all that it can.
func (r *run) annex(made []compose.HandMade) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.slice.Annexed()
	var groups []fence.Slice
	var errs []error
	for _, h := range made {
		if i := indexOfGroup(known, h); i >= 0 {
			groups = append(groups, known[i])
		} else if h.Runs() {
			group, err := r.slice.ScopeOf(h.PID, h.Scope())
			if err != nil {
				errs = append(errs, err)
				continue
			}
			groups = append(groups, group)
		}
	}
	if err := r.slice.Annex(groups); err != nil {
		return err
	}
	r.early.Store(nil)
	errs = append(errs, r.applyFreeze())
	for _, group := range groups {
		errs = append(errs, r.packets.gate.Cover(string(group)))
	}
	// A container may have ended meanwhile.
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, fs.ErrNotExist) })...)
}

// strayed is the end of containers that a person has started outside of a run.
type strayed struct {
	at  time.Time
	why error
}

// unconfined returns the reason why a person's containers are still there between two runs.
func (r *round) unconfined() error {
	if r.facts.Role == reconcile.Down && len(r.Memory.MadeFrom.Containers) > 0 {
		return r.failures[reconcile.Confine]
	}
	return nil
}

// confine carries out reconcile.Confine.
func (w *workload) confine(ctx context.Context, why error) error {
	if why != nil {
		logf("containers of %s were started without edgeraft, and are stopped: %v", w.project.Load().Name(), why)
		w.strayed.Store(&strayed{at: time.Now(), why: why})
		// Frozen ones stay so until Docker kills them, because another device may run the service by now.
		if err := w.project.Stop(ctx); err != nil {
			return err
		}
	}
	w.project.adopt(ctx)
	return w.project.Load().Confine(ctx)
}

func indexOfGroup(groups []fence.Slice, h compose.HandMade) int {
	return slices.IndexFunc(groups, func(g fence.Slice) bool { return filepath.Base(string(g)) == h.Scope() })
}
