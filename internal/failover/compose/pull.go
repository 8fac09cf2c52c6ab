package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// Image is an image that one device has, and another can pull.
type Image struct {
	Reference string          `json:"reference"`
	Program   profile.Program `json:"program"`
}

// NamedImages returns the images that the files name, without those that Compose builds under a name of its own.
// kept is as in a reconcile.Plan.
func (p *Project) NamedImages(ctx context.Context, kept map[string]reconcile.Image) (images []Image, err error) {
	for _, name := range p.Parts() {
		reference := p.config.Services[name].Image
		if reference == "" || slices.ContainsFunc(images, func(i Image) bool { return i.Reference == reference }) {
			continue
		}
		installed, err := p.nextImage(ctx, name, kept[name])
		if err != nil {
			return nil, err
		}
		images = append(images, Image{reference, p.programOf(name, installed, reference)})
	}
	side, err := p.sideImages(ctx)
	return append(images, side...), err
}

// Lacking reports whether this device lacks the image, or has an older one under its name.
func (i Image) Lacking(ctx context.Context) (bool, error) {
	own, err := findImage(ctx, i.Reference)
	if errors.Is(err, errNotFound) {
		return true, nil
	}
	return err == nil && own.program(i.Reference).Precedes(i.Program), err
}

// Pull gets the very image of the other device if the registry still has it. Its tag may stand for a newer
// one by now, which a failover would start untried.
func (i Image) Pull(ctx context.Context) error {
	if i.Program.Digest != "" && pull(ctx, i.exact(), "") == nil {
		return i.name(ctx)
	}
	return pull(ctx, i.Reference, "")
}

// exact returns a reference that cannot stand for another image.
func (i Image) exact() string {
	if strings.Contains(i.Reference, "@") {
		return i.Reference
	}
	return i.Program.Name + "@sha256:" + i.Program.Digest
}

// name follows a pull by the digest, and leaves the image as a pull of its tag would. To the containerd store, the digest
// is a second name. An image with one does not become a dangling image, which is what protects it (sparenames.go).
func (i Image) name(ctx context.Context) error {
	if i.exact() == i.Reference {
		return nil
	}
	pulled, err := findImage(ctx, i.exact())
	if err != nil {
		return fmt.Errorf("find %s after its pull: %w", i.Reference, err)
	}
	info, err := get[engineInfo](ctx, "/info")
	if err != nil {
		return fmt.Errorf("ask dockerd for its image store: %w", err)
	}
	tagged := slices.ContainsFunc(pulled.RepoTags, func(name string) bool { return !strings.Contains(name, "@") })
	if info.containerdStore() && !tagged { // the digest takes all tags of its repository along
		interim := spareRepository + ":" + i.Program.ShortDigest()
		if err := nameImage(ctx, pulled.ID, interim); err != nil {
			return err
		}
		defer dropName(ctx, interim)
		dropName(ctx, i.exact())
	}
	return nameImage(ctx, pulled.ID, i.Reference)
}

// pull takes "" for the platform of this device.
func pull(ctx context.Context, reference, platform string) error {
	_, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "pull", "--quiet", "--platform="+platform, "--", reference)
	if err != nil {
		return fmt.Errorf("pull %s: %w", reference, err)
	}
	return nil
}
