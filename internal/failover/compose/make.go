package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// These methods make containers, and start none. They never build or pull: a failover must not depend on a registry.

// labelImage has the name from which a container has got an image that its tag no longer names.
const labelImage = "edgeraft.image"

// reference returns the name from which a container has got its image. The list has only an ID once the tag has moved on.
func (c container) reference(d details) string { return cmp.Or(c.Labels[labelImage], d.Config.Image) }

// Renew brings all containers up to the accepted configuration and its tags.
func (p *Project) Renew(ctx context.Context) error {
	if err := p.DropOrigins(); err != nil {
		return err
	}
	return p.create(ctx, p.Parts(), p.copiedInSums())
}

// Complete makes the containers and networks that these parts lack.
func (p *Project) Complete(ctx context.Context, images map[string]reconcile.Image) error {
	if len(images) == 0 {
		return nil
	}
	return p.createAsBefore(ctx, images, "--no-recreate")
}

// Confine replaces the containers that were made without edgeraft by stopped ones in the slice. Docker would start such a
// container at boot, and no kill would reach it. Each keeps its settings and its image.
func (p *Project) Confine(ctx context.Context) error {
	all, _, err := p.observe(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(s observation) bool { return p.stray(s.container) }) {
		return p.removeLeftovers(ctx)
	}
	if err := p.Stop(ctx); err != nil {
		return err
	}
	if err := p.dropOutdatedOrigins(all); err != nil {
		return err
	}
	batches, err := p.byOrigin(p.toReplace(all))
	if err != nil {
		return err
	}
	for _, b := range batches {
		if err := b.origin.replace(ctx, b.containers); err != nil {
			return err
		}
	}
	return nil
}

// toReplace returns a person's containers, and after them all that would lose their tie to one.
func (p *Project) toReplace(all []observation) []observation {
	var loose, tied []observation
	for _, s := range slices.Backward(all) {
		switch {
		case s.details.tied():
			tied = append(tied, s)
		case p.stray(s.container):
			loose = append(loose, s)
		}
	}
	return append(loose, tied...)
}

// tied reports whether a container has the ID of another one among its settings.
func (d details) tied() bool {
	c := d.HostConfig
	shares := func(mode string) bool { return strings.HasPrefix(mode, "container:") }
	return len(c.VolumesFrom) > 0 || slices.ContainsFunc([]string{c.NetworkMode, c.PidMode, c.IpcMode}, shares)
}

func (p *Project) replace(ctx context.Context, containers []observation) error {
	images := map[string]reconcile.Image{}
	for _, s := range containers {
		images[s.Labels[labelPart]] = reconcile.Image{ID: s.ImageID, Reference: s.reference(s.details)}
	}
	saved := p.saveCopiedIn(ctx, containers)
	if err := p.createAsBefore(ctx, images); err != nil {
		return err
	}
	return p.restoreCopiedIn(ctx, saved)
}

// createAsBefore is create with as many replicas as each part has now. One whose image is gone, or has no ID, gets that
// of its tag.
func (p *Project) createAsBefore(ctx context.Context, images map[string]reconcile.Image, flags ...string) error {
	scale, err := p.presentScale(ctx, slices.Sorted(maps.Keys(images))...)
	if err != nil {
		return err
	}
	kept, err := p.untagged(ctx, images)
	if err != nil {
		return err
	}
	return p.create(ctx, slices.Sorted(maps.Keys(images)), kept, append(scale, flags...)...)
}

// presentScale returns the flags with which `up` leaves a person's --scale as it is.
func (p *Project) presentScale(ctx context.Context, parts ...string) (flags []string, err error) {
	all, _, err := p.observe(ctx)
	for _, name := range parts {
		own := p.config.Services[name]
		if n := len(replicasOf(name, all)); n > 0 && n != *cmp.Or(own.Scale, own.Deploy.Replicas, new(1)) {
			flags = append(flags, fmt.Sprintf("--scale=%s=%d", name, n))
		}
	}
	return flags, err
}

// create runs Compose for some parts. overrides has the entries of a further Compose file.
func (p *Project) create(ctx context.Context, parts []string, overrides map[string]any, flags ...string) error {
	if err := p.removeLeftovers(ctx); err != nil {
		return err
	}
	if err := p.restoreNames(ctx); err != nil {
		return err
	}
	args := append([]string{"up", "--no-build", "--pull", "never", "--no-start"}, flags...)
	if len(parts) < len(p.config.Services) {
		args = slices.Concat(args, []string{"--no-deps", "--"}, parts)
	}
	if len(overrides) > 0 {
		file := failover.RuntimeDir + ".images-" + p.spec.Name + ".json"
		if err := smallfile.ReplaceJSON(file, map[string]any{"services": overrides}); err != nil {
			return fmt.Errorf("write the images and labels of the containers: %w", err)
		}
		defer os.Remove(file)
		args = append([]string{"--file", file}, args...)
	}
	_, err := p.compose(ctx, startTimeout, args...)
	if err != nil {
		_ = p.removeLeftovers(context.WithoutCancel(ctx)) // a person's Compose may have removed them
	}
	return err
}

// untagged returns overrides for the images that their tags do not name.
func (p *Project) untagged(ctx context.Context, images map[string]reconcile.Image) (map[string]any, error) {
	kept := map[string]any{}
	var finder imageFinder
	for part, image := range images {
		tagged, _ := finder.find(ctx, p.Reference(part))
		if _, exists := finder.find(ctx, image.ID); exists && tagged.ID != image.ID {
			kept[part] = map[string]any{"image": image.ID, "labels": map[string]string{labelImage: image.Reference}}
		}
	}
	return kept, finder.err
}

// interimName matches the name that Compose gives to a container until it has removed the one that this replaces.
var interimName = lazy.Regexp(`^[0-9a-f]{12}_`)

// removeLeftovers removes edgeraft's stopped containers of former parts, whose names may be needed. It also removes
// those of an interrupted run of Compose, which the next one would try to start.
func (p *Project) removeLeftovers(ctx context.Context) error {
	all, err := p.projectContainers(ctx)
	if err != nil {
		return err
	}
	for _, c := range all {
		// The only container of a part may have inherited anonymous volumes.
		doubled := slices.ContainsFunc(all, func(other container) bool { return other.ID != c.ID && other.Labels[labelPart] == c.Labels[labelPart] })
		interim := c.State == "created" && interimName().MatchString(c.name())
		former := !p.describes(c) && p.file == failover.ComposeFile(p.spec.Name) // an origin may lack an accepted part
		switch {
		case p.stray(c) || c.alive():
		case former, doubled && interim:
			if err := send(ctx, time.Minute, http.MethodDelete, "/containers/"+c.ID); err != nil {
				return fmt.Errorf("remove the container %s: %w", c.name(), err)
			}
		}
	}
	return nil
}

var errUnaccepted = errors.New("the files differ from the accepted ones")

// MakeFromFiles replaces the containers by ones that `docker compose up -d` would leave alone. After an error, there may
// be containers from files that root has not accepted.
func (p *Project) MakeFromFiles(ctx context.Context) error {
	stamp := filesStamp(p.spec)
	if err := p.checkAccepted(ctx); err != nil {
		return err
	}
	if err := Release(ctx, p.spec); err != nil {
		return fmt.Errorf("make the containers: %w", err)
	}
	if filesStamp(p.spec) != stamp {
		return errUnaccepted
	}
	return p.DropOrigins()
}

func (p *Project) checkAccepted(ctx context.Context) error {
	accepted, err := smallfile.Read(failover.ComposeFile(p.spec.Name), maxAcceptedBytes)
	if err != nil {
		return fmt.Errorf("read the accepted configuration: %w", err)
	}
	resolved, err := Resolve(ctx, p.spec)
	if err != nil {
		return err
	}
	if !Same(ctx, accepted, resolved) {
		return errUnaccepted
	}
	return nil
}
