package supervisor

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/service"
)

// opening is the way in which a run begins.
type opening int

const (
	startAll     opening = iota
	startUpgrade         // in containers like a person's (upgrade.go)
	startNothing         // the service still waits for a person (wait.go)
	goOnEarly            // with the containers that a person has started (early.go)
)

// prepare chooses the opening, and does what it needs before the gate opens. returns is true on the last holder.
func (r *run) prepare(ctx context.Context, returns bool) (how opening, err error) {
	early := r.project != nil && r.project.early.Load() != nil
	chosen := r.onChosenData != nil && r.onChosenData()
	if err := r.closeGap(ctx, returns && !early && !chosen); err != nil {
		return how, err
	}
	if !returns || chosen {
		r.forgetStops()
	}
	if early {
		r.storeWait(nil, r.restarts())
		return goOnEarly, nil
	}
	if r.project != nil {
		if err := r.project.holdOtherImages(ctx); err != nil {
			return how, err
		}
	}
	if returns {
		how = r.openingOnLastHolder(ctx, chosen)
	}
	if how == startNothing {
		return how, nil
	}
	if r.project != nil {
		if how, err = r.prepareProject(ctx, returns, how); err != nil {
			return how, err
		}
	}
	var next *service.Wait
	if how == startUpgrade {
		next = &service.Wait{Unfinished: true, Lasts: true, Over: true}
	}
	r.storeWait(next, r.restarts())
	return how, nil
}

// prepareProject deals with what a person has done before the run. That counts only if the service returns to its last holder.
func (r *run) prepareProject(ctx context.Context, returns bool, how opening) (opening, error) {
	var err error
	if returns {
		err = r.project.noteRunning(ctx)
	} else {
		r.project.started.forget()
		err = r.confine(ctx, errStandby)
	}
	if err != nil {
		return how, err
	}
	upgrades, err := r.project.admit(ctx, returns)
	if err != nil {
		return how, err
	}
	if !upgrades && how != startUpgrade && !r.project.known().Unfinished {
		return how, nil
	}
	return r.project.prepareUpgrade(ctx)
}

// begin carries out the opening after the gate has opened.
func (r *run) begin(ctx context.Context) error {
	switch r.opening {
	case startNothing:
		logf("the service still waits to be started by hand")
		if r.project != nil {
			r.project.Load().Continue(ctx)
			r.postpone(ctx)
		}
		return nil
	case goOnEarly:
		if err := r.continueEarly(ctx); err != nil {
			return err
		}
	}
	err := r.start(ctx)
	r.misstarted = err != nil && ctx.Err() == nil
	return err
}
