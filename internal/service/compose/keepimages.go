package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"

	"github.com/edgeraft/edgeraft/internal/service/profile"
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
	pruned, err := p.findPruned(ctx)
	if err != nil {
		return err
	}
	kept := p.imagesToKeep(ctx, all)
	maps.Copy(kept, pruned.kept)
	if len(kept) > 0 && p.remakeWith(ctx, kept, pruned.selection...) == nil {
		return nil
	}
	return p.up(ctx, startTimeout, append([]string{"--no-start"}, pruned.selection...)...)
}

// imagesToKeep leaves out an image that is gone, so that the others are still kept.
func (p *Project) imagesToKeep(ctx context.Context, all []container) map[string]keptImage {
	kept := map[string]keptImage{}
	for _, c := range all {
		part := c.Labels[labelPart]
		if _, err := findImage(ctx, c.ImageID); err != nil || p.isTagged(ctx, part, c.ImageID) {
			continue
		}
		if d, err := c.details(ctx); err == nil {
			kept[part] = keptImage{c.ImageID, map[string]string{labelImage: c.reference(d)}}
		}
	}
	return kept
}

// isTagged reports whether the files are known to name this image for a part.
func (p *Project) isTagged(ctx context.Context, part, id string) bool {
	tagged, err := findImage(ctx, p.Reference(part))
	return err == nil && tagged.ID == id
}

// startKept starts the containers as they are, whatever their tags name.
func (p *Project) startKept(ctx context.Context) error {
	replaced, err := p.Confine(ctx) // a person's container would start outside of the slice
	if err != nil {
		return err
	}
	if replaced {
		return errors.New("the containers were replaced after their images had been checked")
	}
	pruned, err := p.findPruned(ctx)
	if err != nil {
		return err
	}
	flags := append([]string{"--no-recreate"}, pruned.selection...)
	if len(pruned.kept) > 0 {
		if err := p.remakeWith(ctx, pruned.kept, flags...); err != nil {
			return err
		}
	}
	return p.start(ctx, startTimeout, append([]string{"--detach"}, flags...)...)
}

// withoutImages returns the containers of a person that remake could not give their images.
func (p *Project) withoutImages(ctx context.Context, all []container) (found profile.Differences) {
	for _, c := range p.described(all) {
		if !p.stray(c) {
			continue
		}
		if _, err := findImage(ctx, c.ImageID); errors.Is(err, errNotFound) {
			found = append(found, profile.Difference{Subject: c.name(), Text: fmt.Sprintf(
				"Docker has removed the image of the container %s, so it could not start again as it is. Type: %s", c.name(), CommandLine(p.spec, "up -d"))})
		}
	}
	return found
}

// reference returns the name from which a container has got its image. The list has only an ID once the tag has moved on.
func (c container) reference(d details) string { return cmp.Or(c.Labels[labelImage], d.Config.Image) }

func (p *Project) remakeWith(ctx context.Context, kept map[string]keptImage, flags ...string) error {
	file, err := os.CreateTemp("/run", "edgeraft-images-*.json")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	err = json.NewEncoder(file).Encode(map[string]any{"services": kept})
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	_, err = p.compose(ctx, startTimeout, append([]string{"--file", file.Name(), "up", "--no-build", "--pull", "never", "--no-start"}, flags...)...)
	return err
}
