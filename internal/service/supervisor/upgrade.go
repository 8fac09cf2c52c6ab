package supervisor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/service/compose"
)

// A newer image may migrate the data at its first start. To Compose, the containers in the slice have other options than
// their files, so even an unchanged `docker compose up -d` would stop them. That start therefore gets the containers that
// a person would make, and the run treats them as such (handmade.go).

// prepareUpgrade makes those containers. If it cannot, the run starts like any other.
func (p *project) prepareUpgrade(ctx context.Context) (opening, error) {
	if p.checkUnstarted(ctx, nil) != nil {
		return startAll, nil
	}
	err := p.makeFromFiles(ctx)
	if err == nil {
		return startUpgrade, nil
	}
	logf("`docker compose up -d` would interrupt the first run of the newer images: %v", err)
	err = p.unlessStarted(ctx, nil, func(ctx context.Context) error {
		_, err := p.Load().Confine(ctx)
		return err
	})
	if errors.Is(err, compose.ErrByHand) {
		return startAll, nil
	}
	return startAll, err
}

// makeFromFiles keeps adopt from taking these containers for root's consent to their files.
func (p *project) makeFromFiles(ctx context.Context) error {
	p.adopting.Lock()
	defer p.adopting.Unlock()
	err := p.Load().MakeFromFiles(ctx)
	p.adopted = time.Now()
	return err
}

// startNewImages fences each container as it starts. Once one has started, a failure has the effect that it has in a
// person's command: the others go on, and the rest waits for that person.
func (r *run) startNewImages(ctx context.Context) error {
	starting, started := context.WithCancel(ctx)
	var fencing sync.WaitGroup
	defer fencing.Wait()
	defer started()
	fencing.Go(func() { r.keepFencingHandMade(starting) })

	err := r.project.Load().StartUpgrade(ctx)
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	if errors.Is(err, compose.ErrStopped) {
		return nil
	}
	made, _ := r.project.describedByHand(ctx) // without an answer, the run ends
	if !slices.ContainsFunc(made, compose.HandMade.WasStarted) {
		return err
	}
	logf("not all containers have started with the newer images: %v", err)
	return nil
}

func (r *run) keepFencingHandMade(ctx context.Context) {
	for ctx.Err() == nil {
		r.fenceHandMade(ctx)
		select {
		case <-r.changed:
		case <-time.After(lookLater):
		case <-ctx.Done():
		}
	}
}
