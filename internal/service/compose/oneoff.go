package compose

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// People migrate with `docker compose run --rm`, which leaves nothing behind but the events of its container.

func (e *events) noteOneOff(c container) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.oneOffs = append(e.oneOffs[max(len(e.oneOffs)-maxRemembered+1, 0):], c)
}

func (e *events) unreportedOneOffs() []container {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.oneOffs)
}

func (e *events) dropOneOff(id string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.oneOffs = slices.DeleteFunc(e.oneOffs, func(c container) bool { return c.ID == id })
}

// catchUp notes the one-offs that have run while no supervisor was listening.
func (p *Project) catchUp(ctx context.Context) error {
	p.events.mu.Lock()
	done := p.events.caughtUp
	p.events.mu.Unlock()
	if done {
		return nil
	}
	accepted, err := os.Stat(service.ComposeFile(p.spec.Name))
	if err != nil {
		return fmt.Errorf("find the time of the Compose configuration: %w", err)
	}
	log, err := p.pastEvents(ctx, "start")
	if err != nil {
		return err
	}
	for _, c := range p.described(lastOneOffs(log, accepted.ModTime())) {
		p.events.noteOneOff(c)
	}
	p.events.mu.Lock()
	defer p.events.mu.Unlock()
	p.events.caughtUp = true
	return nil
}

// lastOneOffs leaves out those before the last start of another container, or before the configuration was accepted.
// With either, a person may have gone back to an older image.
func lastOneOffs(starts []event, accepted time.Time) (all []container) {
	for _, e := range starts {
		if c := e.container(); c.oneOff() && time.Unix(0, e.TimeNano).After(accepted) {
			all = append(all, c)
		} else {
			all = nil
		}
	}
	return all
}

// RunsOneOff reports whether a container of `docker compose run` is at work. It is false after an error.
func (p *Project) RunsOneOff(ctx context.Context) bool {
	running, _ := get[[]container](ctx, "/containers/json?"+p.wideFilter())
	return slices.ContainsFunc(running, container.oneOff)
}

// sharers returns the parts that have the same image as this one in the accepted configuration, including itself. A job
// that migrates does so for the program whose image it has.
func (p *Project) sharers(part string) []string {
	return slices.DeleteFunc(p.Parts(), func(other string) bool { return p.Reference(other) != p.Reference(part) })
}
