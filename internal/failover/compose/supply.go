package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// With --allow-pull, a device keeps the images that the holder runs. The holder only chooses the digest. The
// repository comes from the files that root has accepted here.

// Wanted is an image of the holder that this device needs.
type Wanted struct {
	Part string
	Image
	Replaces bool // this device has an earlier image under the name
}

var digestForm = lazy.Regexp(`^[0-9a-f]{64}$`)

// Wanted compares the images of this device with those in the holder's profile. spec has the accepted differences.
func (p *Project) Wanted(ctx context.Context, holder profile.Profile, spec service.Spec) (all []Wanted, err error) {
	for _, theirs := range holder.Parts {
		w := Wanted{Part: theirs.Name, Image: Image{p.config.Services[theirs.Name].Image, theirs.Program}}
		if !w.pullable() || slices.ContainsFunc(all, func(other Wanted) bool { return other.Reference == w.Reference }) {
			continue
		}
		own, err := p.image(ctx, w.Part)
		switch {
		case errors.As(err, new(missingImageError)):
			all = append(all, w)
		case err != nil:
			return nil, err
		case p.givesWay(own, w) && !service.Meant(spec, w.Program.Name):
			w.Replaces = true
			all = append(all, w)
		}
	}
	return all, nil
}

// pullable reports whether the holder's image has a digest, and the name that the files of this device give it.
func (w Wanted) pullable() bool {
	name, tag := splitReference(w.Reference)
	sameName := name == w.Program.Name && tag == w.Program.Tag
	if name == "" || !sameName {
		return false
	}
	return digestForm().MatchString(w.Program.Digest)
}

// givesWay spares an image that may be newer than the holder's, because people upgrade their standbys first.
func (p *Project) givesWay(own image, w Wanted) bool {
	same := slices.ContainsFunc(own.RepoDigests, func(entry string) bool { return strings.HasSuffix(entry, w.Program.Digest) })
	if same || strings.Contains(w.Reference, "@") {
		return false
	}
	return p.programOf(w.Part, own, w.Reference).Precedes(w.Program)
}

// Supply pulls an image by its digest, and names it. It never pulls the tag, which may stand for an untried version.
func (p *Project) Supply(ctx context.Context, w Wanted) error {
	if err := pull(ctx, w.exact(), p.config.Services[w.Part].Platform); err != nil {
		// Docker repeats the digest, which would leave no room for the reason in a report.
		return errors.New(strings.ReplaceAll(err.Error(), w.exact(), w.Reference))
	}
	pulled, err := findImage(ctx, w.exact())
	if err != nil {
		return fmt.Errorf("find %s after its pull: %w", w.Reference, err)
	}
	switch own, err := findImage(ctx, w.Reference); {
	case errors.Is(err, errNotFound):
	case err != nil:
		return fmt.Errorf("find the image %s: %w", w.Reference, err)
	case !p.givesWay(own, w): // a person has pulled meanwhile
		return nil
	case own.Architecture != pulled.Architecture:
		return fmt.Errorf("the holder's %s is for %s, and that of this device for %s", w.Reference, pulled.Architecture, own.Architecture)
	}
	return w.name(ctx)
}
