package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// known returns the definition with the images that have last run on the data, as far as this device knows.
func (p *project) known() service.Spec {
	spec := p.Load().Spec()
	defined := p.defined()
	if defined != nil {
		spec = *defined
	}
	if ran := p.ran.Load(); defined == nil || ran.Unsent {
		spec.Images = ran.Images
	}
	return spec
}

// checkImages returns the reason why these images must not start by themselves.
func (p *project) checkImages(images []api.UsedImage) error {
	var older service.OlderImageError
	if err := service.CheckImages(p.known(), images); !errors.As(err, &older) {
		return err
	}
	if older.Image.Tag == older.Used.Tag && p.followsHolder() {
		return fmt.Errorf("%w; it pulls the holder's by itself once that runs well", older)
	}
	otherwise := "If older ones may run, add: --accept " + format.Word(older.Image.Name)
	if order := p.order(); order != nil && order.Holder == "" {
		otherwise = "If it has got restored data from before that, type there instead: sudo edgeraft service start " + p.name + " --older-images"
	}
	return fmt.Errorf("%w; name and pull the newer one, or use --fetch, and type: sudo edgeraft service add %s. %s", older, p.name, otherwise)
}

// admit checks and records the images before they start, and reports whether one may migrate the data. A pinned service
// starts without the cluster. returns is true on the last holder.
func (p *project) admit(ctx context.Context, returns bool) (upgrades bool, err error) {
	if len(service.Folders(p.Load().Spec())) == 0 {
		return false, nil
	}
	images, err := p.Load().Images(ctx)
	if err != nil {
		return false, err
	}
	if err := p.checkImages(images); err != nil {
		return false, err
	}
	if len(p.Load().Stopped().Parts) > 0 { // only containers with the images from before will start (holdOtherImages)
		return false, nil
	}
	ids, err := p.Load().ImageIDs(ctx)
	if err != nil {
		return false, err
	}
	upgrades = service.Upgrades(p.known(), images) || (returns && replacesAny(p.ran.Load().IDs, ids))
	p.record(ctx, images)
	p.recordIDs(ids, nil) // their origins follow with the containers
	return upgrades, nil
}

func replacesAny(before, now map[string]string) bool {
	for part, id := range now {
		if before[part] != "" && before[part] != id {
			return true
		}
	}
	return false
}

// admitRestart refuses a container that is older than one of `docker compose run` which has used the data beside it.
// It also refuses one whose image dockerd does not tell.
func (p *project) admitRestart(ctx context.Context, container string) error {
	if err := p.noteRunning(ctx); err != nil {
		return err
	}
	image, err := p.Load().ContainerImage(ctx, container)
	if err != nil {
		return fmt.Errorf("find the image of a container before its restart: %w", err)
	}
	if chosen, _ := p.rollback.pending(); slices.Contains(chosen, image) {
		return nil
	}
	return p.checkImages([]api.UsedImage{image})
}

// holdLeftBehind looks for new images before a restart, because the first step of a migration may crash the old app.
func (p *project) holdLeftBehind(ctx context.Context, c service.Condition) (service.Condition, error) {
	if c.Phase == service.Ended {
		if err := p.noteRunning(ctx); err != nil {
			return c, err
		}
	}
	return p.Load().HoldLeftBehind(ctx, c, p.lastRun())
}

func (p *project) lastRun() compose.LastRun {
	ran := p.ran.Load()
	return compose.LastRun{Images: ran.Images, IDs: ran.IDs, Origins: ran.Origins}
}

// noteRunning records the images of the containers, which a person or an updater may have replaced.
// After an error, the next call finds them.
func (p *project) noteRunning(ctx context.Context) error {
	p.noting.Lock()
	defer p.noting.Unlock()
	found, err := p.Load().NewImages(ctx)
	if err != nil {
		return fmt.Errorf("find the images that have used the data: %w", err)
	}
	ids := map[string]string{}
	origins := map[string]compose.Origin{}
	for _, image := range found {
		ran := cmp.Or(p.ran.Load().IDs[image.Part], image.Origin.ID)
		if !image.Leftover || ran == image.Origin.ID {
			ids[image.Part] = image.Origin.ID
			origins[image.Part] = image.Origin
		}
	}
	p.recordIDs(ids, origins)
	if len(service.Folders(p.Load().Spec())) == 0 {
		return nil
	}
	used := p.known().Images
	var older, images []api.UsedImage
	for _, image := range latestImages(used, found) {
		if p.checkImages([]api.UsedImage{image}) != nil {
			older = append(older, image)
		} else {
			images = append(images, image)
		}
	}
	p.rollback.note(older, images)
	if len(used) == 0 { // an agent of an earlier release drops them from a definition that it changes
		images, _ = service.WithImages(p.ran.Load().Images, images, p.Load().Parts())
	}
	if len(images) > 0 {
		p.record(ctx, images)
	}
	return nil
}

// latestImages returns the images of new containers that count as used. Only a person goes back to an older one.
func latestImages(used []api.UsedImage, found []compose.NewImage) (images []api.UsedImage) {
	for _, image := range found {
		newest := service.Spec{Images: slices.Concat(images, used)}
		if image.Chosen || service.CheckImages(newest, []api.UsedImage{image.UsedImage}) == nil {
			images = slices.DeleteFunc(images, func(other api.UsedImage) bool { return other.Part == image.Part })
			images = append(images, image.UsedImage)
		}
	}
	return images
}

// record tells the cluster of images that run on the data. If that fails, sendImages repeats it. It says nothing
// about the other parts, because the definition that this device knows may lack the last record.
func (p *project) record(ctx context.Context, running []api.UsedImage) {
	p.recording.Lock()
	defer p.recording.Unlock()
	ran := *p.ran.Load()
	_, newToCluster := service.WithImages(p.known().Images, running, p.Load().Parts())
	images, newHere := service.WithImages(ran.Images, running, p.Load().Parts())
	if newToCluster || newHere {
		ran.Unsent = p.tellImages(ctx, running) != nil || ran.Unsent
	}
	ran.Images = images
	p.keep(ran)
}

// recordIDs keeps those of the other parts.
func (p *project) recordIDs(running map[string]string, origins map[string]compose.Origin) {
	p.recording.Lock()
	defer p.recording.Unlock()
	before := p.ran.Load()
	ran := *before
	ran.IDs = map[string]string{}
	ran.Origins = map[string]compose.Origin{}
	for _, part := range p.Load().Parts() {
		if id := cmp.Or(running[part], before.IDs[part]); id != "" {
			ran.IDs[part] = id
			ran.Origins[part] = cmp.Or(origins[part], before.Origins[part])
		}
	}
	p.keep(ran)
}

// tellImages does nothing if another device has run the service meanwhile. Its data then replaces that of this device.
func (p *project) tellImages(ctx context.Context, images []api.UsedImage) error {
	if p.defined() == nil {
		return errUnheard
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	set, err := p.agent.Data(ctx, p.name, "")
	if err != nil {
		return err
	}
	if superseded(set) {
		return nil
	}
	return p.redefine(ctx, func(spec *service.Spec) (changed bool) {
		spec.Images, changed = service.WithImages(spec.Images, images, p.Load().Parts())
		return changed
	})
}

// sendImages gives the cluster the images that it lacks.
func (p *project) sendImages(ctx context.Context) (unsent error) {
	p.recording.Lock()
	defer p.recording.Unlock()
	ran := *p.ran.Load()
	if !ran.Unsent || p.defined() == nil {
		return nil
	}
	if err := p.tellImages(ctx, ran.Images); err != nil {
		return fmt.Errorf("the standbys do not know which images use the data, and might start older ones: %w", err)
	}
	ran.Unsent = false
	p.keep(ran)
	return nil
}
