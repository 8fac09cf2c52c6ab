package compose

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Images returns the images with which the project would start.
func (p *Project) Images(ctx context.Context) (images []api.UsedImage, err error) {
	for _, name := range p.Parts() {
		installed, err := p.image(ctx, name)
		if err != nil {
			return nil, err
		}
		images = append(images, service.ImageOf(name, p.programOf(name, installed, p.Reference(name))))
	}
	return images, nil
}

// NewImage is the image of a container.
type NewImage struct {
	api.UsedImage
	// Chosen is true if a person has just made the container to stay, so that an older image is meant. One that is found
	// after a boot may be from before the newer image.
	Chosen bool
}

// NewImages returns the images of the containers that no earlier call has reported, the newest last. Those of
// `docker compose run` count, because people migrate with it.
func (p *Project) NewImages(ctx context.Context) (images []NewImage, err error) {
	all, err := get[[]container](ctx, "/containers/json?all=true&"+p.wideFilter())
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(p.described(all), func(c container) bool {
		leftOver := c.Labels[labelOneOff] != "False" && !c.alive() && c.Created < p.events.began().Unix()
		return leftOver || p.events.of(c.ID).reported
	})
	slices.SortStableFunc(all, func(a, b container) int { return cmp.Compare(a.Created, b.Created) })
	created := map[string]bool{}
	for _, c := range all {
		created[c.ID] = p.events.of(c.ID).created
		used, err := p.imageOf(ctx, c)
		if errors.Is(err, errNotFound) {
			continue // its image was removed
		}
		if err != nil {
			return nil, err
		}
		images = append(images, NewImage{used, created[c.ID] && p.stray(c) && c.Labels[labelOneOff] == "False"})
	}
	for _, c := range all {
		p.events.change(c.ID, func(p *past) { p.reported = p.created == created[c.ID] })
	}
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
	used, err := p.imageOf(ctx, all[i])
	if errors.Is(err, errNotFound) {
		return api.UsedImage{}, nil
	}
	return used, err
}

func (p *Project) imageOf(ctx context.Context, c container) (api.UsedImage, error) {
	reference := c.Image
	if d, err := c.details(ctx); err == nil { // the list has only an ID once the tag has moved on
		reference = d.Config.Image
	}
	found, err := get[image](ctx, "/images/"+c.ImageID+"/json")
	if err != nil {
		return api.UsedImage{}, err
	}
	part := c.Labels[labelPart]
	return service.ImageOf(part, p.programOf(part, found, reference)), nil
}
