package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	if kept := p.imagesToKeep(ctx, all); len(kept) > 0 && p.remakeWith(ctx, kept) == nil {
		return nil
	}
	return p.up(ctx, startTimeout, "--no-start")
}

// imagesToKeep leaves out an image that is gone, so that the others are still kept.
func (p *Project) imagesToKeep(ctx context.Context, all []container) map[string]keptImage {
	origins := map[string]Origin{}
	for part, origin := range p.recall().LastRun.Origins { // a prune may have taken the container
		if sameReference(origin.Reference, p.Reference(part)) {
			origins[part] = origin
		}
	}
	for _, c := range all {
		if d, err := c.details(ctx); err == nil {
			origins[c.Labels[labelPart]] = Origin{ID: c.ImageID, Reference: c.reference(d)}
		}
	}
	kept := map[string]keptImage{}
	for _, part := range p.Parts() {
		origin, known := origins[part]
		if tagged, _ := findImage(ctx, p.Reference(part)); !known || tagged.ID == origin.ID {
			continue
		}
		if _, err := findImage(ctx, origin.ID); err == nil {
			kept[part] = keptImage{origin.ID, map[string]string{labelImage: origin.Reference}}
		}
	}
	return kept
}

// makeMissing gives these images to the parts that have no container.
func (p *Project) makeMissing(ctx context.Context, images imageSet) error {
	missing, err := p.MissingParts(ctx)
	if err != nil || len(missing) == 0 {
		return err
	}
	kept := map[string]keptImage{}
	for _, part := range missing {
		kept[part] = keptImage{images[part].ID, map[string]string{labelImage: p.Reference(part)}}
	}
	return p.remakeWith(ctx, kept, "--no-recreate")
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
