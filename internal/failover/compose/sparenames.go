package compose

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// The containerd store drops an image as soon as a pull or a build takes its last name, even if a container has it. That
// container still starts, but cannot be made anew, as a person's must be. So the holder's images get spare names.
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
	for _, part := range p.Parts() {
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
