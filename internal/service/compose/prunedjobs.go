package compose

import (
	"context"
	"errors"
	"slices"
)

// Each prune removes the container of a finished job, and often its image. With another image, the job might migrate the
// data of an older app. So it runs again with the image that it had, or else not at all, as after the boot of a plain device.

// imageWithoutContainer returns the image that a part has run, or errSuperseded. One that is gone is described from memory.
func (p *Project) imageWithoutContainer(ctx context.Context, part string, last LastRun) (image, error) {
	if p.config.Services[part].idle() {
		return p.image(ctx, part)
	}
	origin := last.originOf(part, last.IDs[part])
	if !sameReference(origin.Reference, p.Reference(part)) {
		return image{}, errSuperseded
	}
	found, err := findImage(ctx, origin.ID)
	if !errors.Is(err, errNotFound) {
		return found, err
	}
	if !p.events.wasDone(part) {
		return image{}, errSuperseded
	}
	return image{ID: origin.ID, Config: runConfig{Labels: map[string]string{imageLabels + "version": origin.Version}}, gone: true}, nil
}

// prunedParts is what `up` needs to know about the parts without a container.
type prunedParts struct {
	kept map[string]keptImage
	// selection has the last arguments of `up`. They leave out the jobs whose images are gone.
	selection []string
}

func (p *Project) findPruned(ctx context.Context) (prunedParts, error) {
	missing, err := p.MissingParts(ctx)
	if err != nil {
		return prunedParts{}, err
	}
	pruned := prunedParts{kept: map[string]keptImage{}}
	others := p.Parts()
	for _, part := range missing {
		switch found, err := p.imageWithoutContainer(ctx, part, p.recall().LastRun); {
		case errors.Is(err, errSuperseded):
		case err != nil:
			return prunedParts{}, err
		case found.gone:
			others = slices.DeleteFunc(others, func(name string) bool { return name == part })
			pruned.selection = slices.Concat([]string{"--no-deps", "--"}, others) // they keep their order among each other
		case !p.isTagged(ctx, part, found.ID):
			pruned.kept[part] = keptImage{found.ID, map[string]string{labelImage: p.Reference(part)}}
		}
	}
	return pruned, nil
}
