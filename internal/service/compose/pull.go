package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service/profile"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// Image is an image that one device has, and another can pull.
type Image struct {
	Reference string          `json:"reference"`
	Program   profile.Program `json:"program"`
}

// NamedImages returns the images that the files name, without those that Compose builds under a name of its own.
func (p *Project) NamedImages(ctx context.Context) (images []Image, err error) {
	installed, _, err := p.startImages(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range p.Parts() {
		reference := p.config.Services[name].Image
		if reference == "" || slices.ContainsFunc(images, func(i Image) bool { return i.Reference == reference }) {
			continue
		}
		images = append(images, Image{reference, p.programOf(name, installed[name], reference)})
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
		return nameImage(ctx, i.exact(), i.Reference)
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

// pull takes "" for the platform of this device.
func pull(ctx context.Context, reference, platform string) error {
	_, err := command.Output(ctx, "docker", "--host", "unix://"+engineSocket, "pull", "--quiet", "--platform="+platform, "--", reference)
	if err != nil {
		return fmt.Errorf("pull %s: %w", reference, err)
	}
	return nil
}
