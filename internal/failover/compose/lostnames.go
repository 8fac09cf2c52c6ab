package compose

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// `docker system prune -a` leaves only one name to an image that is in use. A lost name still stands for the image
// that the project's containers have got from it.

// formerlyNamed returns that image, or errNotFound. The engine lists the newest container first.
func (p *Project) formerlyNamed(ctx context.Context, reference string) (image, error) {
	all, err := p.containers(ctx)
	if err != nil {
		return image{}, err
	}
	for _, c := range all {
		d, err := c.details(ctx)
		if errors.Is(err, errNotFound) {
			continue
		}
		if err != nil {
			return image{}, err
		}
		if plainReference(c.reference(d)) == plainReference(reference) {
			return findImage(ctx, c.ImageID)
		}
	}
	return image{}, errNotFound
}

// plainReference allows for updaters, which spell the default tag out.
func plainReference(reference string) string { return strings.TrimSuffix(reference, ":latest") }

// restoreNames gives the lost names back, because Compose finds an image only by its name. It moves no name.
func (p *Project) restoreNames(ctx context.Context) error {
	for _, part := range p.Parts() {
		reference := p.Reference(part)
		if _, err := findImage(ctx, reference); !errors.Is(err, errNotFound) {
			continue // Compose reports a silent dockerd
		}
		former, err := p.formerlyNamed(ctx, reference)
		if errors.Is(err, errNotFound) {
			continue // Compose reports it if it needs the image
		}
		if err != nil {
			return fmt.Errorf("find the image %s: %w", reference, err)
		}
		if err := nameImage(ctx, former.ID, reference); err != nil {
			return err
		}
	}
	return nil
}

// nameImage does nothing for a reference with a digest, which only a pull can give.
func nameImage(ctx context.Context, id, reference string) error {
	if strings.Contains(reference, "@") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*engineTimeout)
	defer cancel()
	if _, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "tag", "--", id, reference); err != nil {
		return fmt.Errorf("give an image the name %s: %w", reference, err)
	}
	return nil
}
