package agent

import (
	"context"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/raft/server"
)

// observe passes the facts to watchProgram, unless that is busy. The healthTask repeats them.
func (p *Program) observe(f health.Facts) {
	if p == nil {
		return
	}
	select {
	case p.facts <- f:
	default:
	}
}

// watchProgram switches the version of the App and checks its state, until ctx ends.
func (a *agent) watchProgram(ctx context.Context) {
	for {
		select {
		case f := <-a.program.facts:
			if d := a.current(); d != nil && f.Status.Cluster.Leader != "" {
				a.tendProgram(ctx, d, &f)
			}
		case <-ctx.Done():
			return
		}
	}
}

// tendProgram leaves each step that fails to the next call.
func (a *agent) tendProgram(ctx context.Context, d *device, f *health.Facts) {
	p := a.program.app
	before := a.program.traits()
	if f.Status.Cluster.Leader == f.Status.Node.ID && p.inForce() < p.newest {
		limited, cancel := context.WithTimeout(ctx, memberTimeout)
		if _, err := a.switchVersion(limited); err != nil {
			a.log.Info("the version of the App is not switched yet", "error", err)
		}
		cancel()
	}
	_ = d.server.Look(ctx, func(at server.At) { p.look(at.Index, f.NewestState()) })
	a.program.makeUpSnapshot(ctx, d.server)
	if !f.OwnStateDiffers() {
		p.checks.stable.Store(false)
	} else if !before.Stable && !p.checks.unstable.Load() {
		p.tryStability(ctx, d.server)
	}
	if *a.program.traits() != *before {
		a.health.changed.Wake()
	}
}
