package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// sideReferences returns the images that a start needs besides those of the parts: for hooks, and as mounts.
func (p *Project) sideReferences() (all []string) {
	own := []string{""} // a hook without an image has that of its part
	for name, part := range p.config.Services {
		own = append(own, p.Reference(name))
		for _, hook := range part.PreStart {
			all = append(all, hook.Image)
		}
		for _, v := range part.Volumes {
			if _, isPart := p.config.Services[v.Source]; v.Type == "image" && !isPart {
				all = append(all, v.Source)
			}
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(reference string) bool { return slices.Contains(own, reference) })
}

// sideImages fails if this device lacks one of sideReferences.
func (p *Project) sideImages(ctx context.Context) (all []Image, err error) {
	for _, reference := range p.sideReferences() {
		installed, err := findImage(ctx, reference)
		if errors.Is(err, errNotFound) {
			return nil, fmt.Errorf("the image %s of a hook or mount is missing; build it, or type: sudo docker pull %s", reference, format.Word(reference))
		}
		if err != nil {
			return nil, err
		}
		all = append(all, Image{Reference: reference, Program: installed.program(reference)})
	}
	return all, nil
}
