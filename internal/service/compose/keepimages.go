package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
)

// A container that edgeraft makes anew keeps its image, even if the tag has moved on. `docker start` would otherwise run
// a newer program before its migration. startimages.go tells which start applies the tag.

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
	if err := p.restoreNames(ctx); err != nil {
		return err
	}
	if kept := p.imagesToKeep(ctx, all); len(kept) > 0 && p.remakeWith(ctx, kept) == nil {
		return nil
	}
	return p.up(ctx, startTimeout, "--no-start")
}

func (p *Project) imagesToKeep(ctx context.Context, all []container) map[string]keptImage {
	kept := map[string]keptImage{}
	for _, c := range all {
		part := c.Labels[labelPart]
		if tagged, err := findImage(ctx, p.Reference(part)); err == nil && tagged.ID == c.ImageID {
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
