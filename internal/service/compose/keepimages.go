package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// A container that edgeraft makes anew keeps its image, even if the tag has moved on. `docker start` would otherwise run
// a newer program before its migration. The next `up` applies the tag.

// labelImage has the name from which such a container has got its image.
const labelImage = "edgeraft.image"

// keptImage is what a further Compose file says of a part.
type keptImage struct {
	Image  string            `json:"image"`
	Labels map[string]string `json:"labels"`
}

// remake replaces the containers by stopped ones in the slice. That matters more than their images, for which
// HoldOtherImages is the second guard.
func (p *Project) remake(ctx context.Context, all []container) error {
	if kept := p.imagesToKeep(ctx, all); len(kept) > 0 && p.remakeWith(ctx, kept) == nil {
		return nil
	}
	return p.up(ctx, startTimeout, "--no-start")
}

func (p *Project) imagesToKeep(ctx context.Context, all []container) map[string]keptImage {
	kept := map[string]keptImage{}
	for _, c := range all {
		part := c.Labels[labelPart]
		if tagged, err := p.image(ctx, part); err != nil || tagged.ID == c.ImageID {
			continue
		}
		if d, err := c.details(ctx); err == nil {
			kept[part] = keptImage{c.ImageID, map[string]string{labelImage: c.reference(d)}}
		}
	}
	return kept
}

// reference returns the name from which a container has got its image. The list has only an ID once the tag has moved on.
func (c container) reference(d details) string { return cmp.Or(c.Labels[labelImage], d.Config.Image) }

func (p *Project) remakeWith(ctx context.Context, kept map[string]keptImage) error {
	file, err := os.CreateTemp("/run", "edgeraft-images-*.json")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	err = json.NewEncoder(file).Encode(map[string]any{"services": kept})
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	_, err = p.compose(ctx, startTimeout, "--file", file.Name(), "up", "--no-build", "--pull", "never", "--no-start")
	return err
}

// HoldOtherImages counts a part as stopped if its container has an image that has never run, or one that a migration has
// left behind. ids has the image that has last run for each part, as far as it is known.
func (p *Project) HoldOtherImages(ctx context.Context, ids map[string]string) error {
	all, err := p.containers(ctx)
	if err != nil {
		return fmt.Errorf("compare the images of the containers: %w", err)
	}
	for _, c := range all {
		behind, err := p.leftBehind(ctx, c, ids)
		if err != nil {
			return err
		}
		if part := c.Labels[labelPart]; behind || (ids[part] != "" && ids[part] != c.ImageID) {
			p.NoteStop(time.Now(), part)
		}
	}
	return nil
}

// HoldLeftBehind has a container that is down wait for `up -d` if a migration has left it behind. ids is as in HoldOtherImages.
func (p *Project) HoldLeftBehind(ctx context.Context, c service.Condition, ids map[string]string) (service.Condition, error) {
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
	behind, err := p.leftBehind(ctx, all[i], ids)
	if behind {
		c.Phase = service.Removed
		c.Detail = "the container " + all[i].Labels[labelPart] + " is older than its migration, and " + waitsForUp
	}
	return c, err
}

// leftBehind reports whether the tag of a container has moved on to an image with which its migration has run.
func (p *Project) leftBehind(ctx context.Context, c container, ids map[string]string) (bool, error) {
	part := c.Labels[labelPart]
	tagged, err := get[image](ctx, "/images/"+p.Reference(part)+"/json")
	if errors.Is(err, errNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("compare the image of %s with that of its migration: %w", part, err)
	}
	return tagged.ID != c.ImageID && p.migratedBy(part, tagged.ID, ids), nil
}

// migratedBy reports whether a job that a part awaits has last run with the image that has this ID.
func (p *Project) migratedBy(part, id string, ids map[string]string) bool {
	return slices.ContainsFunc(p.withDependencies(part), func(job string) bool { return job != part && p.awaited(job) && ids[job] == id })
}
