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

func (p *Project) spareName(part string) string {
	return "localhost/edgeraft:" + p.config.Name + "." + part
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
		newest := slices.IndexFunc(all, func(c container) bool { return c.Labels[labelPart] == part && p.stray(c) })
		if newest < 0 {
			continue
		}
		used, err := findImage(ctx, all[newest].ImageID)
		if err != nil || slices.Contains(used.RepoTags, p.spareName(part)) {
			continue // an image that is gone gets no name
		}
		if err := nameImage(ctx, used.ID, p.spareName(part)); err != nil {
			return err
		}
	}
	return nil
}

// DropSpareNames follows the last Release. A name that it leaves behind only keeps an image until a prune.
func DropSpareNames(ctx context.Context, spec service.Spec) {
	p, err := Load(spec)
	if err != nil {
		return
	}
	for _, part := range p.Parts() {
		if _, err := findImage(ctx, p.spareName(part)); err == nil {
			_, _ = command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "rmi", p.spareName(part))
		}
	}
}
