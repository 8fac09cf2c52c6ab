package compose

import (
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// The containerd store drops an image as soon as a build takes its last name, even if a container has it. That
// container still starts. But one that a person has made must be made anew in the slice, so its image gets a spare name.
//
// That name follows the tag. `docker tag` leaves the image before it as a dangling one, which no prune takes from a container.

const spareRepository = "localhost/edgeraft"

func (p *Project) spareName(part string) string {
	return spareRepository + ":" + p.config.Name + "." + part
}

// GiveSpareNames does nothing in the older store, where a prune would take the user's name and leave the spare one.
// Only the goroutine that calls Inspect may call it.
func (p *Project) GiveSpareNames(ctx context.Context) error {
	if err := p.findDockerRoot(ctx); err != nil || !p.containerdStore {
		return err
	}
	all, err := p.containers(ctx)
	if err != nil {
		return fmt.Errorf("find the images in use: %w", err)
	}
	for _, part := range p.Parts() {
		if !slices.ContainsFunc(all, func(c container) bool { return c.Labels[labelPart] == part && p.stray(c) }) {
			continue
		}
		tagged, err := findImage(ctx, p.Reference(part))
		if err != nil || slices.Contains(tagged.RepoTags, p.spareName(part)) {
			continue // Inspect reports the error
		}
		if err := nameImage(ctx, tagged.ID, p.spareName(part)); err != nil {
			return err
		}
	}
	return nil
}

// DropSpareNames follows the last Release.
func DropSpareNames(ctx context.Context, spec service.Spec) {
	p, err := Load(spec)
	if err != nil {
		return
	}
	for _, part := range p.Parts() {
		if _, err := findImage(ctx, p.spareName(part)); err == nil {
			dropName(ctx, p.spareName(part))
		}
	}
}

// dropName may fail, because a name that stays only keeps its image until a prune.
func dropName(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*engineTimeout)
	defer cancel()
	_, _ = command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "rmi", "--", name)
}
