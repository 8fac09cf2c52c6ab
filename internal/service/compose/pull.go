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
	for _, name := range p.Parts() {
		reference := p.config.Services[name].Image
		if reference == "" || slices.ContainsFunc(images, func(i Image) bool { return i.Reference == reference }) {
			continue
		}
		installed, err := p.image(ctx, name)
		if err != nil {
			return nil, err
		}
		images = append(images, Image{reference, installed.program(reference)})
	}
	return images, nil
}

// Lacking reports whether this device lacks the image, or has an older one under its name.
func (i Image) Lacking(ctx context.Context) (bool, error) {
	own, err := get[image](ctx, "/images/"+i.Reference+"/json")
	if errors.Is(err, errNotFound) {
		return true, nil
	}
	return err == nil && own.program(i.Reference).OlderThan(i.Program), err
}

// Pull gets the very image of the other device if the registry still has it. Its tag may stand for a newer
// one by now, which a failover would start untried.
func (i Image) Pull(ctx context.Context) error {
	docker := func(verb string, names ...string) error {
		_, err := command.Output(ctx, "docker", append([]string{"--host", "unix://" + engineSocket, verb, "--"}, names...)...)
		return err
	}
	exact := i.Program.Name + "@sha256:" + i.Program.Digest
	if i.Program.Digest != "" && !strings.Contains(i.Reference, "@") && docker("pull", exact) == nil {
		return docker("tag", exact, i.Reference)
	}
	if err := docker("pull", i.Reference); err != nil {
		return fmt.Errorf("pull %s: %w", i.Reference, err)
	}
	return nil
}
