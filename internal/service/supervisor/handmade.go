package supervisor

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/service/fence"
)

// `docker compose up -d` makes containers outside of the slice. During a run they go on inside the fence
// (fenceHandMade), and their files become the accepted ones (adopt). Outside of a run they are replaced (confine),
// unless they start the next one (early.go).

// fenceHandMade extends the fence to the containers that a person has made. After an error the next look tries again.
func (r *run) fenceHandMade(ctx context.Context) {
	if r.project == nil {
		return
	}
	made, err := r.project.Load().HandMade(ctx)
	if err != nil {
		return // the inspection reports a silent dockerd
	}
	if err := r.annex(made); err != nil {
		logf("a container that was started by hand is not fenced yet: %v", err)
	}
	for _, h := range made {
		if !h.Restarts || !h.Described {
			continue
		}
		if err := h.EndRestarts(ctx); err != nil && ctx.Err() == nil {
			logf("%v", err)
		}
	}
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
		} else if h.PID != 0 && h.Described {
			group, err := r.slice.ScopeOf(h.PID, h.Scope())
			if err != nil {
				errs = append(errs, err)
				continue
			}
			groups = append(groups, group)
		}
	}
	errs = append(errs, r.slice.Annex(groups))
	if len(groups) > 0 && r.slice.Frozen() {
		errs = append(errs, r.slice.Freeze(true))
	}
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

// confine ends the containers that a person has started where no run can continue them. The caller holds busy.
func (w *workload) confine(ctx context.Context, why error) error {
	w.project.early.Store(nil)
	made, err := w.project.describedByHand(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(outsideOf(w.slice.Annexed(), made), compose.HandMade.Starts) {
		logf("containers of %s were started without edgeraft, and are stopped: %v", w.project.Load().Name(), why)
		w.strayed.Store(&strayed{at: time.Now(), why: why})
		// Frozen ones stay so until Docker kills them, because another device may run the service by now.
		if err := w.project.Stop(ctx); err != nil {
			return err
		}
	}
	w.confined.Store(false)
	if len(made) > 0 {
		w.project.adopt(ctx)
	}
	w.project.rollback.drop()
	if _, err := w.project.Load().Confine(ctx); err != nil {
		return err
	}
	return w.noteConfined()
}

// leaveContainers follows the end of a run. A dockerd that does not answer must not keep the lock here, so the next
// inspection repeats what fails.
func (r *run) leaveContainers(ctx context.Context) {
	r.confined.Store(false)
	r.project.early.Store(nil)
	r.project.rollback.drop()
	_ = r.settle(ctx)
	if r.project.early.Load() != nil { // the standbys are about to get the first writes of these containers
		_ = r.project.noteRunning(ctx)
	}
}

// replaceLeftovers replaces the containers that a person has made for an earlier run, unless a person starts the
// service meanwhile. The caller holds busy.
func (w *workload) replaceLeftovers(ctx context.Context) error {
	err := w.project.unlessStarted(ctx, w.slice.Annexed(), func(ctx context.Context) error {
		w.project.adopt(ctx)
		w.project.rollback.drop()
		_, err := w.project.Load().Confine(ctx)
		return err
	})
	if err != nil && !errors.Is(err, compose.ErrByHand) {
		return err
	}
	return w.noteConfined()
}

func (w *workload) noteConfined() error {
	if err := w.slice.Annex(nil); err != nil {
		return err
	}
	w.confined.Store(true)
	return nil
}

// unlessStarted calls change, which runs Compose. It returns compose.ErrByHand if a person's containers run, and as soon
// as a person makes one or stops a start. ended has the groups of the last run, whose end dockerd may not have noticed yet.
func (p *project) unlessStarted(ctx context.Context, ended []fence.Slice, change func(context.Context) error) error {
	yielding, release := p.Load().Yielding(ctx)
	defer release()
	err := p.checkUnstarted(yielding, ended)
	if err == nil {
		err = change(yielding)
	}
	if !errors.Is(context.Cause(yielding), compose.ErrByHand) && !errors.Is(err, compose.ErrStopped) {
		return err
	}
	if err := p.Load().RemoveInterim(ctx); err != nil {
		logf("%v", err) // the person's command may have removed it
	}
	return compose.ErrByHand
}

func (p *project) checkUnstarted(ctx context.Context, ended []fence.Slice) error {
	made, err := p.describedByHand(ctx)
	if slices.ContainsFunc(outsideOf(ended, made), compose.HandMade.Runs) {
		return compose.ErrByHand
	}
	return err
}

// outsideOf returns the containers that have none of these groups.
func outsideOf(groups []fence.Slice, made []compose.HandMade) []compose.HandMade {
	return slices.DeleteFunc(slices.Clone(made), func(h compose.HandMade) bool { return indexOfGroup(groups, h) >= 0 })
}

func indexOfGroup(groups []fence.Slice, h compose.HandMade) int {
	return slices.IndexFunc(groups, func(g fence.Slice) bool { return filepath.Base(string(g)) == h.Scope() })
}

// describedByHand returns the containers that a person has made for the parts of the accepted configuration.
func (p *project) describedByHand(ctx context.Context) ([]compose.HandMade, error) {
	made, err := p.Load().HandMade(ctx)
	return slices.DeleteFunc(made, func(h compose.HandMade) bool { return !h.Described }), err
}
