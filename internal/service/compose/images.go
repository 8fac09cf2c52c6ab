package compose

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Images returns the images with which the project would start.
func (p *Project) Images(ctx context.Context) ([]api.UsedImage, error) {
	images, _, err := p.startImages(ctx)
	return p.usedImages(images), err
}

// ImageIDs returns the IDs that these images have on this device, by the name of their part.
func (p *Project) ImageIDs(ctx context.Context) (map[string]string, error) {
	images, _, err := p.startImages(ctx)
	return images.ids(), err
}

// NewImage is the image of a container.
type NewImage struct {
	api.UsedImage
	Origin Origin
	// Chosen is true if a person has just started the container, so that an older image is meant. One that is found
	// after a boot may be from before the newer image, and `docker compose create` says nothing about the data.
	Chosen bool
	// Leftover is true for a container that had ended before this process. Another image may have run since.
	Leftover bool
	launched time.Time
}

// NewImages returns the images of the containers that no earlier call has reported, the newest last. Those of
// `docker compose run` count, because people migrate with it.
func (p *Project) NewImages(ctx context.Context) ([]NewImage, error) {
	if err := p.catchUp(ctx); err != nil {
		return nil, err
	}
	oneOffs := p.events.unreportedOneOffs()
	listed, err := get[[]container](ctx, "/containers/json?all=true&"+p.wideFilter())
	if err != nil {
		return nil, err
	}
	listed = slices.DeleteFunc(p.described(listed), func(c container) bool {
		leftOver := c.oneOff() && !c.alive() && c.Created < p.events.began().Unix()
		unused := c.State == "created" && !p.stray(c) // the supervisor records its image before it starts it
		return leftOver || unused || p.events.of(c.ID).reported
	})
	var images []NewImage
	launches := map[string]int{}
	for _, c := range slices.Concat(listed, oneOffs) {
		launches[c.ID] = p.events.of(c.ID).launches
		if c.Labels[labelHook] != "" {
			continue // its image need not be that of its part
		}
		image, err := p.imageOf(ctx, c)
		if errors.Is(err, errNotFound) {
			continue // its image was removed
		}
		if err != nil {
			return nil, err
		}
		if !c.oneOff() {
			image.Chosen = launches[c.ID] > 0 && p.stray(c) && c.State != "created"
			image.Leftover = launches[c.ID] == 0 && c.State == "exited"
			images = append(images, image)
			continue
		}
		for _, part := range p.sharers(image.Part) {
			image.Part = part
			images = append(images, image)
		}
	}
	for _, c := range listed {
		p.events.change(c.ID, func(p *eventHistory) { p.reported = p.launches == launches[c.ID] })
	}
	for _, c := range oneOffs {
		p.events.dropOneOff(c.ID)
	}
	slices.SortStableFunc(images, func(a, b NewImage) int { return a.launched.Compare(b.launched) })
	return images, nil
}

// ContainerImage returns the image of the container with this ID. It is empty if that image was removed, which does
// not keep the container from starting.
func (p *Project) ContainerImage(ctx context.Context, id string) (api.UsedImage, error) {
	all, err := p.containers(ctx)
	if err != nil {
		return api.UsedImage{}, err
	}
	i := slices.IndexFunc(all, func(c container) bool { return c.ID == id })
	if i < 0 {
		return api.UsedImage{}, errNotFound
	}
	image, err := p.imageOf(ctx, all[i])
	if errors.Is(err, errNotFound) {
		return api.UsedImage{}, nil
	}
	return image.UsedImage, err
}

// imageOf also works for a container that has been removed.
func (p *Project) imageOf(ctx context.Context, c container) (NewImage, error) {
	reference := c.Image
	launched := time.Unix(c.Created, 0)
	if d, err := c.details(ctx); err == nil {
		reference = c.reference(d)
		launched = slices.MaxFunc([]time.Time{d.Created, d.State.StartedAt}, time.Time.Compare)
	}
	found, err := findImage(ctx, cmp.Or(c.ImageID, reference))
	if err != nil {
		return NewImage{}, err
	}
	part := c.Labels[labelPart]
	program := p.programOf(part, found, reference)
	return NewImage{UsedImage: service.ImageOf(part, program), Origin: Origin{found.ID, reference, program.Digest, program.Version}, launched: launched}, nil
}
