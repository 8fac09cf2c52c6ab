package failover

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// An image may migrate the data when it starts, also through a database in another container. So the definition
// of a service with folders has the images that have last run, and an older one needs a person.

// ImageOf returns what the definition keeps of the image of a part.
func ImageOf(part string, p profile.Program) api.UsedImage {
	return api.UsedImage{Part: part, Name: p.Name, Tag: p.Tag, Version: p.Version, Digest: p.ShortDigest(), Built: p.Built}
}

func programOf(i api.UsedImage) profile.Program {
	return profile.Program{Name: i.Name, Tag: i.Tag, Version: i.Version, Digest: i.Digest, Built: i.Built}
}

func imageIn(images []api.UsedImage, part string) (api.UsedImage, bool) {
	if i := slices.IndexFunc(images, func(image api.UsedImage) bool { return image.Part == part }); i >= 0 {
		return images[i], true
	}
	return api.UsedImage{}, false
}

// OlderImageError says that an image is older than one that has used the data.
type OlderImageError struct{ Image, Used profile.Program }

func (e OlderImageError) Error() string {
	return fmt.Sprintf("its image %s (%s) is older than the one that has used the data (%s)", e.Image.Name, e.Image.Against(e.Used), e.Used.Against(e.Image))
}

// CheckImages returns an OlderImageError for the first image that must not start on the data by itself.
func CheckImages(s service.Spec, images []api.UsedImage) error {
	for _, image := range images {
		used, _ := imageIn(s.Images, image.Part)
		if programOf(image).OlderThan(programOf(used)) && !service.Meant(s, image.Name) {
			return OlderImageError{programOf(image), programOf(used)}
		}
	}
	return nil
}

// Upgrades reports whether one of the images may be newer than the one that has used the data.
func Upgrades(s service.Spec, images []api.UsedImage) bool {
	return slices.ContainsFunc(images, func(image api.UsedImage) bool {
		used, _ := imageIn(s.Images, image.Part)
		return programOf(used).Lags(programOf(image))
	})
}

// WithoutVersions returns images than which none is older. A record without images would be filled in again by the last holder.
func WithoutVersions(used []api.UsedImage) (images []api.UsedImage) {
	for _, image := range used {
		images = append(images, api.UsedImage{Part: image.Part, Name: image.Name})
	}
	return images
}

// WithImages returns what is to be kept when these images run, and whether that is a change. parts has the
// names of all parts, of which some may have no container.
func WithImages(used, running []api.UsedImage, parts []string) (next []api.UsedImage, changed bool) {
	for _, part := range parts {
		before, known := imageIn(used, part)
		now, runs := imageIn(running, part)
		// The same image has another time of its build on another processor.
		if now.Digest != "" && now.Digest == before.Digest {
			now.Built = before.Built
		}
		if runs {
			next = append(next, now)
		} else if known {
			next = append(next, before)
		}
	}
	return next, !slices.Equal(next, used)
}
