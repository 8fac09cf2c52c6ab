package compose

import (
	"cmp"
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// Images returns the images that the files name.
func (p *Project) Images(ctx context.Context) (used []api.UsedImage, err error) {
	for _, part := range p.Parts() {
		found, err := p.image(ctx, part)
		if err != nil {
			return nil, err
		}
		used = append(used, failover.ImageOf(part, p.programOf(part, found, p.Reference(part))))
	}
	return used, nil
}

// nextImage returns the image with which a part would start. kept has no ID if that is the one of its tag.
func (p *Project) nextImage(ctx context.Context, part string, kept reconcile.Image) (image, error) {
	if kept.ID == "" {
		return p.image(ctx, part)
	}
	found, err := findImage(ctx, kept.ID)
	if errors.Is(err, errNotFound) { // its container still starts, and a finished job need not
		return image{ID: kept.ID, Config: runConfig{Labels: map[string]string{imageLabels + "version": kept.Used.Version}}}.knownAs(kept), nil
	}
	return found.knownAs(kept), err
}

// knownAs gives an image the digest back that it has lost with its tag.
func (i image) knownAs(noted reconcile.Image) image {
	if len(i.RepoDigests) > 0 {
		return i
	}
	if i.ID == noted.ID && noted.Digest != "" {
		i.RepoDigests = []string{"@sha256:" + noted.Digest}
	}
	return i
}

// imageFinder describes the images of one Look.
type imageFinder struct {
	project *Project
	notes   map[string]reconcile.Note
	byID    map[string]image // those of the tags, which most containers have
	err     error            // the first one
}

func (f *imageFinder) describe(part string, found image, reference string) reconcile.Image {
	program := f.project.programOf(part, found.knownAs(f.notes[part].Image), reference)
	return reconcile.Image{ID: found.ID, Reference: plainReference(reference), Digest: program.Digest, Used: failover.ImageOf(part, program)}
}

// find takes a name or an ID.
func (f *imageFinder) find(ctx context.Context, name string) (found image, exists bool) {
	if f.err != nil || name == "" {
		return found, false
	}
	if found, exists = f.byID[name]; exists {
		return found, true
	}
	found, err := findImage(ctx, name)
	if !errors.Is(err, errNotFound) {
		f.err = err
	}
	return found, err == nil
}

func (f *imageFinder) tagged(ctx context.Context, part string) reconcile.Image {
	found, err := f.project.image(ctx, part)
	if !errors.As(err, new(missingImageError)) {
		f.err = cmp.Or(f.err, err)
	}
	f.byID[found.ID] = found
	return f.describe(part, found, f.project.Reference(part))
}

// remembered is for a part without a container.
func (f *imageFinder) remembered(ctx context.Context, part string) (noted reconcile.Image) {
	if _, exists := f.find(ctx, f.notes[part].Image.ID); exists {
		return f.notes[part].Image
	}
	return noted
}

// of also works for a container that is only known from an event.
func (f *imageFinder) of(ctx context.Context, s observation) reconcile.Image {
	found, exists := f.find(ctx, cmp.Or(s.ImageID, s.Image))
	if !exists { // the container still starts, and has inherited the labels
		found = image{ID: s.ImageID, Config: runConfig{Labels: s.Labels}}
	}
	return f.describe(s.Labels[labelPart], found, cmp.Or(s.reference(s.details), s.Image))
}
