package supervisor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
)

const (
	// pullTimeout ends a pull that hangs. It allows for a large image on a slow line.
	pullTimeout = 3 * time.Hour
	// The pause after a failed pull doubles between these two, because registries count the attempts.
	firstPullPause   = 5 * time.Second
	longestPullPause = 15 * time.Minute
)

// puller runs one round of pulls at a time, beside the inspections. Only the inspector's goroutine uses it.
type puller struct {
	wanted  []compose.Wanted // in the last round
	cancel  func()           // ends that round
	result  chan error       // nil unless it runs
	failure error
	pause   time.Duration
	retry   time.Time
}

// tend follows each inspection. It ends a round as soon as one of its images is no longer the one to have.
func (p *puller) tend(ctx context.Context, wanted []compose.Wanted, supply func(context.Context, compose.Wanted) error) {
	unseen := slices.ContainsFunc(wanted, func(w compose.Wanted) bool { return !slices.Contains(p.wanted, w) })
	if unseen || len(wanted) == 0 {
		p.reset()
	}
	select {
	case p.failure = <-p.result:
		p.result = nil
		p.pause = min(max(2*p.pause, firstPullPause), longestPullPause)
		p.retry = time.Now().Add(p.pause)
	default:
	}
	due := p.result == nil && !time.Now().Before(p.retry)
	if due && len(wanted) > 0 {
		p.start(ctx, wanted, supply)
	}
}

func (p *puller) reset() {
	if p.result != nil {
		p.cancel()
		<-p.result
	}
	*p = puller{}
}

func (p *puller) start(ctx context.Context, wanted []compose.Wanted, supply func(context.Context, compose.Wanted) error) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	result := make(chan error, 1)
	p.wanted = wanted
	p.cancel = cancel
	p.result = result
	go func() {
		defer cancel()
		var errs []error
		for _, w := range wanted {
			logf("the holder's image %s (%s) is pulled", w.Reference, w.Program.ShortDigest())
			errs = append(errs, supply(ctx, w))
		}
		result <- errors.Join(errs...)
	}()
}

// tendImages implements --allow-pull.
func (i *inspector) tendImages(ctx context.Context) {
	wanted, err := i.wantedImages(ctx)
	if err != nil {
		return // the inspection reports a silent dockerd
	}
	i.puller.tend(ctx, wanted, i.project.Load().Supply)
}

// mayPull reads root's consent anew, which changes without a restart.
func (p *project) mayPull() bool {
	accepted, err := failover.LoadAccepted(p.name)
	return err == nil && accepted.AllowPull
}

// followsHolder reports whether this device may pull, and another one holds the service.
func (p *project) followsHolder() bool {
	order := p.order()
	if order == nil || order.Holder == "" {
		return false
	}
	return order.Holder != order.Device && p.mayPull()
}

// wantedImages has none on the holder, where an old image would take a tag from the middle of a person's upgrade.
func (i *inspector) wantedImages(ctx context.Context) ([]compose.Wanted, error) {
	standby := !i.heldLast() && i.reference.theirs != nil
	if !standby || !i.project.mayPull() {
		return nil, nil
	}
	wanted, err := i.project.Load().Wanted(ctx, i.reference.theirs.Holder.Profile, i.newestSpec())
	if i.stopped() { // a person may be going back to an earlier image
		wanted = slices.DeleteFunc(wanted, func(w compose.Wanted) bool { return w.Replaces })
	}
	return wanted, err
}

func (i *inspector) pullWarnings() []api.ServiceWarning {
	if i.puller.failure == nil {
		return nil
	}
	return []api.ServiceWarning{{
		Cause: api.CausePullFailed,
		Text:  "it cannot get the holder's images: " + i.puller.failure.Error(),
		Next:  "sudo edgeraft service add " + i.name + "   to try again at once",
	}}
}
