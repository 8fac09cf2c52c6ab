package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// A plain device starts its containers again with the images that they have, whatever a pull, a build or a prune has
// done to the tags. So does the holder. The choice is one for the whole project, whose images may belong together.

// Occasion is the reason for the next start of a project on this device.
type Occasion int

// The occasions.
const (
	Arrival Occasion = iota // a failover, a move or `service add`
	Request                 // `service start` or `restart` on the last holder
	Return                  // to the last holder, after a boot, an outage or a crash
)

// Past is what a supervisor knows about earlier runs.
type Past struct {
	Occasion Occasion
	LastRun  LastRun
	Known    service.Spec // with the images that have used the data
}

// Consult must precede all other calls. Without it, each start is an Arrival.
func (p *Project) Consult(past func() Past) { p.past = past }

func (p *Project) recall() Past {
	if p.past == nil {
		return Past{}
	}
	return p.past()
}

// keepsImages chooses between the images of the containers and those of the tags. tagged is nil if one is missing.
func (past Past) keepsImages(own, tagged []api.UsedImage) bool {
	switch {
	case past.Occasion == Arrival || service.CheckImages(past.Known, own) != nil:
		return false
	case past.Occasion == Request:
		return tagged == nil || service.CheckImages(past.Known, tagged) != nil
	}
	return true
}

// imageSet has an image for each part.
type imageSet map[string]image

func (s imageSet) ids() map[string]string {
	ids := map[string]string{}
	for part, image := range s {
		ids[part] = image.ID
	}
	return ids
}

// startImages returns the images with which the project would start. kept is true if those are not what the tags name.
func (p *Project) startImages(ctx context.Context) (images imageSet, kept bool, err error) {
	tagged, missing := p.taggedImages(ctx)
	if missing != nil && !errors.As(missing, new(missingImageError)) {
		return nil, false, missing
	}
	past := p.recall()
	if past.Occasion == Arrival || maps.Equal(tagged.ids(), past.LastRun.IDs) {
		return tagged, false, missing
	}
	own, err := p.ownImages(ctx, past.LastRun)
	if errors.Is(err, errSuperseded) {
		return tagged, false, missing
	}
	if err != nil {
		return nil, false, err
	}
	if past.keepsImages(p.usedImages(own), p.usedImages(tagged)) {
		return own, !maps.Equal(own.ids(), tagged.ids()), nil
	}
	return tagged, false, missing
}

func (p *Project) taggedImages(ctx context.Context) (imageSet, error) {
	images := imageSet{}
	for _, part := range p.Parts() {
		found, err := p.image(ctx, part)
		if err != nil {
			return nil, err
		}
		images[part] = found
	}
	return images, nil
}

var errSuperseded = errors.New("the project cannot go on with the images that have last run")

// ownImages returns the images that have last run, or errSuperseded.
func (p *Project) ownImages(ctx context.Context, last LastRun) (imageSet, error) {
	all, err := p.containers(ctx)
	if err != nil {
		return nil, err
	}
	images := imageSet{}
	for _, c := range all {
		if images[c.Labels[labelPart]], err = p.ownImage(ctx, c, last); err != nil {
			return nil, err
		}
	}
	for _, part := range p.Parts() {
		if _, made := images[part]; !made {
			if images[part], err = p.imageWithoutContainer(ctx, part, last); err != nil {
				return nil, err
			}
		}
		if err := p.checkHooks(ctx, part, images[part]); err != nil {
			return nil, err
		}
	}
	return images, nil
}

// checkHooks keeps a newer pre_start hook from an older app. Compose makes its container from the tag at each start.
func (p *Project) checkHooks(ctx context.Context, part string, own image) error {
	if len(p.config.Services[part].PreStart) == 0 {
		return nil
	}
	tagged, err := p.image(ctx, part)
	if err == nil && tagged.ID != own.ID {
		return errSuperseded
	}
	return err
}

func (p *Project) ownImage(ctx context.Context, c container, last LastRun) (image, error) {
	superseded, err := p.superseded(ctx, c, last)
	if err != nil {
		return image{}, err
	}
	d, err := c.details(ctx)
	if superseded || errors.Is(err, errNotFound) {
		return image{}, errSuperseded
	}
	if err != nil {
		return image{}, fmt.Errorf("look at the container %s: %w", c.name(), err)
	}
	if !sameReference(c.reference(d), p.Reference(c.Labels[labelPart])) {
		return image{}, errSuperseded
	}
	found, err := findImage(ctx, c.ImageID)
	if errors.Is(err, errNotFound) { // the container still starts, and has inherited the labels
		return image{ID: c.ImageID, Config: d.Config}, nil
	}
	return found, err
}

func (p *Project) usedImages(images imageSet) (used []api.UsedImage) {
	for _, part := range slices.Sorted(maps.Keys(images)) {
		used = append(used, service.ImageOf(part, p.programOf(part, images[part], p.Reference(part))))
	}
	return used
}
