package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// `docker compose up -d migrate` runs a job with a new image, and leaves the old container of the app behind.
// That container must not start by itself on the migrated data.

// LastRun has the images that have last run for the parts on this device, as far as they are known.
type LastRun struct {
	Images  []api.UsedImage
	IDs     map[string]string // by the name of the part
	Origins map[string]Origin // likewise
}

// Origin is what Docker forgets about an image when it loses its tags or its container.
type Origin struct {
	ID        string `json:"id"`
	Reference string `json:"reference"`
	Digest    string `json:"digest,omitempty"`
	Version   string `json:"version,omitempty"`
}

// originOf is empty unless this image has last had a container of the part.
func (l LastRun) originOf(part, id string) Origin {
	if origin := l.Origins[part]; origin.ID == id {
		return origin
	}
	return Origin{}
}

// HoldOtherImages counts a part as stopped if its container has an image that has never run, or is left behind.
func (p *Project) HoldOtherImages(ctx context.Context, last LastRun) error {
	all, err := p.containers(ctx)
	if err != nil {
		return fmt.Errorf("compare the images of the containers: %w", err)
	}
	for _, c := range all {
		superseded, err := p.superseded(ctx, c, last)
		if err != nil {
			return err
		}
		if superseded {
			p.NoteStop(time.Now(), c.Labels[labelPart])
		}
	}
	return nil
}

// superseded reports whether another image than that of a container has last run for its part, or has migrated for it.
func (p *Project) superseded(ctx context.Context, c container, last LastRun) (bool, error) {
	if ran := last.IDs[c.Labels[labelPart]]; ran != "" && ran != c.ImageID {
		return true, nil
	}
	return p.leftBehind(ctx, c, last)
}

// HoldLeftBehind has a container that is down wait for `up -d` if it is left behind.
func (p *Project) HoldLeftBehind(ctx context.Context, c service.Condition, last LastRun) (service.Condition, error) {
	if c.Phase != service.Ended && c.Phase != service.Suspended {
		return c, nil
	}
	all, err := p.containers(ctx)
	if err != nil {
		return c, fmt.Errorf("find a container that is down: %w", err)
	}
	i := slices.IndexFunc(all, func(listed container) bool { return listed.ID == c.Part })
	if i < 0 {
		return c, nil
	}
	behind, err := p.leftBehind(ctx, all[i], last)
	if behind {
		c.Phase = service.Removed
		c.Detail = "the container " + all[i].Labels[labelPart] + " is older than its migration, and " + waitsForUp
	}
	return c, err
}

// leftBehind reports whether a job that a container awaits has run with a newer image of the container's.
func (p *Project) leftBehind(ctx context.Context, c container, last LastRun) (bool, error) {
	part := c.Labels[labelPart]
	tagged, err := findImage(ctx, p.Reference(part))
	if err != nil && !errors.Is(err, errNotFound) {
		return false, fmt.Errorf("compare the image of %s with that of its migration: %w", part, err)
	}
	tagMoved := err == nil && tagged.ID != c.ImageID
	spec := p.spec
	spec.Images = last.Images
	for _, job := range p.withDependencies(part) {
		switch {
		case job == part || !p.awaited(job) || service.Trails(spec, job, part):
		case tagMoved && last.IDs[job] == tagged.ID: // this needs no order
			return true, nil
		case p.Reference(job) == p.Reference(part) && service.Trails(spec, part, job): // the job's new tag is not accepted yet
			return true, nil
		}
	}
	return false, nil
}
