package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// image is the engine's answer about one image.
type image struct {
	ID       string
	RepoTags []string
	// RepoDigests does not prove that a registry has the image: the containerd store lists one for each name.
	RepoDigests  []string
	Created      string
	Architecture string
	Config       runConfig
}

// imageLabels begins the names of the standard labels of an image.
const imageLabels = "org.opencontainers.image."

// findImage takes a name or an ID.
func findImage(ctx context.Context, name string) (image, error) {
	return get[image](ctx, "/images/"+name+"/json")
}

// program describes an image by what is the same on all architectures.
func (i image) program(reference string) profile.Program {
	p := profile.Program{Version: i.version()}
	p.Name, p.Tag = splitReference(reference)
	if len(i.RepoDigests) == 0 { // each device has built it for itself
		return p
	}
	p.Digest = i.digestAt(p.Name)
	if built, err := time.Parse(time.RFC3339, i.Created); err == nil {
		p.Built = built.Unix()
	}
	return p
}

func splitReference(reference string) (name, tag string) {
	name, _, _ = strings.Cut(reference, "@")
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		return name[:colon], name[colon+1:]
	}
	return name, ""
}

// digestAt prefers the digest of this repository, because an image may have another one in each.
func (i image) digestAt(repository string) string {
	listed := strings.TrimPrefix(strings.TrimPrefix(repository, "docker.io/"), "library/") + "@"
	own := slices.IndexFunc(i.RepoDigests, func(entry string) bool { return strings.HasPrefix(entry, listed) })
	_, digest, _ := strings.Cut(i.RepoDigests[max(own, 0)], "@sha256:")
	return digest
}

var ubuntuRelease = lazy.Regexp(`^\d\d\.(04|10)$`)

// version returns the maker's label. Ubuntu's images hand their own down to each image that sets none.
func (i image) version() string {
	label := func(name string) string { return i.Config.Labels[imageLabels+name] }
	onUbuntu := label("ref.name") == "ubuntu" || label("title") == "ubuntu"
	if onUbuntu && ubuntuRelease().MatchString(label("version")) {
		return ""
	}
	return label("version")
}

// programOf describes the image of a part. One without a name in the files has the name of its part.
func (p *Project) programOf(part string, i image, reference string) profile.Program {
	program := i.program(reference)
	if p.config.Services[part].Image == "" {
		return profile.Program{Name: part, Version: program.Version}
	}
	if p.builds(part) {
		program.Built = 0 // it only tells which device has built first
	}
	return program
}

// builds reports whether the files tell how to build the image of a part.
func (p *Project) builds(part string) bool {
	return slices.ContainsFunc(p.Parts(), func(name string) bool {
		return p.Reference(name) == p.Reference(part) && p.config.Services[name].Build != nil
	})
}

// Reference returns the image of a part as the files name it.
func (p *Project) Reference(part string) string {
	return cmp.Or(p.config.Services[part].Image, p.config.Name+"-"+part) // Compose's name of a built image
}

// missingImageError says that a part cannot get a container.
type missingImageError struct{ reference, directory string }

func (e missingImageError) Error() string {
	return fmt.Sprintf("the image %s is missing; type in %s: docker compose pull (or build). On a standby, --allow-pull gets the holder's", e.reference, e.directory)
}

// image returns the image that a new container of a part would get.
func (p *Project) image(ctx context.Context, part string) (image, error) {
	found, err := findImage(ctx, p.Reference(part))
	if errors.Is(err, errNotFound) {
		found, err = p.formerlyNamed(ctx, p.Reference(part))
	}
	if errors.Is(err, errNotFound) {
		return image{}, missingImageError{p.Reference(part), Directory(p.spec)}
	}
	if errors.Is(err, errRefused) {
		return image{}, fmt.Errorf("look at the image %s of %s: %w", p.Reference(part), part, err)
	}
	return found, err
}
