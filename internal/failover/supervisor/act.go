package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

func (d *device) follow(ctx context.Context, r round) (again bool) {
	for _, line := range r.Log {
		logf("%s", line)
	}
	if d.project != nil {
		again = d.fenceLoose(ctx, r)
	}
	if r.ResetEdits || r.Memory.HolderToken == 0 {
		d.dropCensus()
	}
	waits := d.run == nil && r.Memory.HolderToken != 0
	if waits && d.census == nil {
		d.takeCensus(ctx)
	}
	for _, p := range r.JustFailed {
		failure := p.Sentence()
		if r.Why[p.Key] == reconcile.JobFailed {
			failure = r.Status.Detail
		}
		d.quotes.note(failure, d.lastWords(ctx, p))
	}
	if d.run != nil {
		d.run.follow(r)
	}
	return again
}

func (d *device) announce(ctx context.Context, before, now *round) {
	d.noteDormancy(ctx, before, now)
	if now.Early {
		d.hurry.Wake()
	}
	if now.Early != before.Early || !errors.Is(now.Unfit, before.Unfit) {
		d.replan.Wake()
		d.reinspect.Wake()
	}
	if before.Memory.HolderToken != 0 && now.Memory.HolderToken == 0 { // a standby needs all devices
		d.reinspect.Wake()
	}
	if now.Ready { // new listeners would only delay a failover
		return
	}
	for _, u := range d.units {
		_ = u.Listen(ctx, slices.Contains(now.Listen, u.Name)) // the next round repeats it, and the inspection reports a silent systemd
	}
}

func (w *workload) unit(name string) *systemd.Unit {
	return w.units[slices.IndexFunc(w.units, func(u *systemd.Unit) bool { return u.Name == name })]
}

func (w *workload) lastWords(ctx context.Context, p reconcile.Part) string {
	if p.Unit {
		return w.unit(p.Name).LastWords(ctx)
	}
	return compose.LastWords(ctx, p.Container)
}

func (s *supervisor) act(ctx context.Context, a reconcile.Action) error {
	switch a.Verb {
	case reconcile.Publish:
		err := s.project.publish(ctx, a.Record)
		if err != nil && s.project.pinned() {
			return fmt.Errorf("%w, and %w", err, reconcile.ErrPinned)
		}
		return err
	case reconcile.Wake:
		logf("the service is started, because its containers were")
		return redefine(ctx, s.agent, s.name, func(spec *service.Spec) (changed bool) {
			changed = spec.Stopped
			spec.Stopped = false
			failover.Place(spec, s.order.Load().Device)
			return changed
		})
	case reconcile.Check:
		return s.check(ctx)
	case reconcile.Confine:
		return s.confine(ctx, a.Why)
	case reconcile.MakeMissing:
		return s.project.Load().Complete(ctx, a.Images)
	case reconcile.Recreate:
		return s.project.Load().Renew(ctx)
	case reconcile.Upgrade:
		return s.project.upgrade(ctx)
	}
	err := s.thawed(func() error { return s.actOnParts(ctx, a) })
	s.quotes.noteError(err)
	return err
}

// check runs --check once, as the runner does.
func (s *supervisor) check(ctx context.Context) error {
	r := s.current.Load()
	if r == nil {
		return errDropped
	}
	o := runner.Options{Agent: s.agent, Name: s.name, Check: s.accepted.Spec.Check, PrepareCheck: s.prepareCheck}
	return o.CheckOnce(ctx, r.token)
}

// prepareCheck implements runner.Options.PrepareCheck. The check of a Compose project runs as root.
func (w *workload) prepareCheck(ctx context.Context, cmd *exec.Cmd) error {
	if w.project != nil {
		return nil
	}
	return w.units[len(w.units)-1].Impersonate(ctx, cmd)
}

func (w *workload) actOnParts(ctx context.Context, a reconcile.Action) (err error) {
	switch first := a.Parts[0]; {
	case !first.Unit:
		for _, p := range a.Parts {
			err = errors.Join(err, w.project.Load().Act(ctx, a, p))
		}
		return err
	case a.Verb == reconcile.Start:
		return w.unit(first.Name).Start(ctx)
	case a.Verb == reconcile.Restart: // systemd restarts the others
		return w.unit(first.Name).RestartAlone(ctx)
	default:
		return w.unit(first.Name).Stop(ctx)
	}
}

// publish does nothing if another device has run the service meanwhile. Its data then replaces that of this device.
func (p *project) publish(ctx context.Context, record reconcile.Record) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	set, err := p.agent.Data(ctx, p.name, "")
	if err != nil {
		return err
	}
	if superseded(set) {
		return reconcile.ErrStandby
	}
	return redefine(ctx, p.agent, p.name, func(spec *service.Spec) (changed bool) {
		changed = spec.Unfinished != record.Unfinished || !slices.Equal(spec.Images, record.Floors)
		spec.Images = record.Floors
		spec.Unfinished = record.Unfinished
		return changed
	})
}

// upgrade makes containers like a person's. To Compose, those in the slice have other options than their files, so even
// an unchanged `docker compose up -d` would stop them in the middle of a migration.
func (p *project) upgrade(ctx context.Context) error {
	p.adopting.Lock()
	defer p.adopting.Unlock()
	err := p.Load().MakeFromFiles(ctx)
	p.adopted, _ = p.Load().HandMade(context.WithoutCancel(ctx)) // these are not root's consent to their files
	if err == nil || ctx.Err() != nil {
		return err
	}
	logf("`docker compose up -d` would interrupt the first run of the newer images: %v", err)
	return p.Load().Renew(ctx)
}
