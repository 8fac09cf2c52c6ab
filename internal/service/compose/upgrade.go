package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// upgradeTimeout stands for no limit: one part may wait for the migration of another.
const upgradeTimeout = 365 * 24 * time.Hour

var errUnaccepted = errors.New("the files differ from the accepted ones")

// MakeFromFiles replaces the containers by stopped ones that `docker compose up -d` would leave alone. After an error,
// there may be containers from files that root has not accepted.
func (p *Project) MakeFromFiles(ctx context.Context) error {
	began := time.Now()
	if err := p.checkAccepted(ctx); err != nil {
		return err
	}
	_, kept, err := p.startImages(ctx)
	if err != nil {
		return err
	}
	if kept {
		return errors.New("the tags no longer name the images that are to start")
	}
	for _, name := range p.awaitedJobs() { // their work was for the images from before
		p.events.noteDone(name, false)
	}
	if err := Release(ctx, p.spec); err != nil {
		return fmt.Errorf("make the containers: %w", err)
	}
	if filesChanged(p.spec).After(began) {
		return errUnaccepted
	}
	made, err := p.HandMade(ctx)
	if err != nil {
		return err
	}
	for _, h := range made {
		if !h.Described {
			continue
		}
		if err := h.EndRestarts(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *Project) checkAccepted(ctx context.Context) error {
	accepted, err := smallfile.Read(service.ComposeFile(p.spec.Name), maxAcceptedBytes)
	if err != nil {
		return fmt.Errorf("read the accepted configuration: %w", err)
	}
	resolved, err := Resolve(ctx, p.spec)
	if err != nil {
		return err
	}
	if !Same(ctx, accepted, resolved) {
		return errUnaccepted
	}
	return nil
}

// StartUpgrade takes the place of Start after MakeFromFiles.
func (p *Project) StartUpgrade(ctx context.Context) error {
	return p.start(ctx, upgradeTimeout, "--detach", "--no-recreate")
}

// Migrated reports whether the project has jobs that other parts await, and all of them have done their work.
func (p *Project) Migrated() bool {
	jobs := p.awaitedJobs()
	return len(jobs) > 0 && len(slices.DeleteFunc(jobs, p.events.wasDone)) == 0
}

func (p *Project) awaitedJobs() []string {
	return slices.DeleteFunc(p.Parts(), func(name string) bool { return !p.awaited(name) })
}
