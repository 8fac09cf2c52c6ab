package reconcile

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// This file has rule 4: it keeps the floors, and shares them with the cluster.

func floorOf(floors []api.UsedImage, name string) (floor api.UsedImage) {
	if i := slices.IndexFunc(floors, func(image api.UsedImage) bool { return image.Part == name }); i >= 0 {
		return floors[i]
	}
	return floor
}

// older returns a failover.OlderImageError if an image of a part is older than another one.
func (d *decision) older(image, than api.UsedImage) error {
	if image == than {
		return nil
	}
	return failover.CheckImages(service.Spec{Images: []api.UsedImage{than}, Meant: d.Meant}, []api.UsedImage{image})
}

func (d *decision) belowFloor(image Image) error {
	return d.older(image.Used, floorOf(d.m.Floors, image.Used.Part))
}

func (d *decision) setFloor(image api.UsedImage) {
	if !d.HasData {
		return
	}
	var names []string
	for _, p := range d.containers() {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	d.m.Floors, _ = failover.WithImages(d.m.Floors, []api.UsedImage{image}, slices.Compact(names))
}

// noteFloors takes each floor that the cluster has changed, unless this device has a later one to tell.
func (d *decision) noteFloors() {
	if d.Cluster != nil {
		for _, theirs := range d.Cluster.Floors {
			agreed := floorOf(d.m.Agreed, theirs.Part)
			ours := floorOf(d.m.Floors, theirs.Part)
			later := ours != agreed && d.older(ours, theirs) == nil
			if theirs != agreed && !later {
				d.setFloor(theirs)
			}
		}
		d.m.Agreed = d.Cluster.Floors
	}
	// If the cluster heard of a rollback before the standbys have its data, the newer data could get the older image.
	if !d.Settled || d.Role != Holding {
		return
	}
	d.m.RolledBack = 0
	for _, p := range d.parts {
		if p.note.Rollback {
			p.note.Rollback = false
			d.setFloor(p.note.Image.Used)
		}
	}
}

// noteOneOffs counts each container of `docker compose run` once, because people migrate with them.
func (d *decision) noteOneOffs() {
	if d.some(isUnknown) {
		return
	}
	known := d.m.OneOffs
	d.m.OneOffs = nil
	for _, o := range d.OneOffs {
		d.m.OneOffs = append(d.m.OneOffs, o.Container)
		if parts := d.named(o.Name); len(parts) > 0 && !slices.Contains(known, o.Container) {
			d.raiseSharers(parts[0], o.Image)
		}
	}
}

// sharers returns the parts for which the files name the same image, including this one.
func (d *decision) sharers(p *part) []*part {
	return slices.DeleteFunc(d.containers(), func(other *part) bool { return other.Tagged.Reference != p.Tagged.Reference })
}

func (i Image) of(p *part) Image {
	i.Used.Part = p.Name
	return i
}

// raiseSharers follows a job, which migrates for the program whose image it has.
func (d *decision) raiseSharers(job *part, image Image) {
	for _, p := range d.sharers(job) {
		shared := image.of(p)
		if d.older(floorOf(d.m.Floors, p.Name), shared.Used) != nil {
			d.setFloor(shared.Used)
		}
		if d.older(p.note.Image.Used, shared.Used) != nil {
			p.note.Rollback = false
		}
	}
}

// use records the image of a container that has started, or is about to.
func (d *decision) use(p *part) {
	before := p.note.Image
	p.note.Image = p.Image
	if before.ID != "" && before.ID != p.Image.ID {
		for _, other := range d.parts {
			other.note.Passed = other.note.Done
		}
	}
	p.note.Passed = false
	if d.belowFloor(p.Image) == nil {
		d.setFloor(p.Image.Used)
	}
	if p.Work != Awaited {
		return
	}
	d.raiseSharers(p, p.Image)
	// Two builds may have no order. But a part that has had the job's last image needs its next one.
	for _, other := range d.sharers(p) {
		together := before.ID != "" && other.note.Image.ID == before.ID
		if shared := p.Image.of(other); together && d.older(shared.Used, other.note.Image.Used) == nil {
			other.note.Image = shared
		}
	}
}

// behind reports whether a container lacks the image that has last run for its part.
func behind(p *part) bool {
	both := p.Image.ID != "" && p.note.Image.ID != ""
	return both && p.Image.ID != p.note.Image.ID
}

// outdated reports whether only a person may start a container.
func (d *decision) outdated(p *part) bool {
	if behind(p) && !p.note.Asked {
		return true
	}
	if p.Work == Awaited && d.trails(p) {
		return true
	}
	return d.belowFloor(p.Image) != nil && !p.note.Rollback
}

// trails reports whether the image of a job is older than that of a part which it migrates for.
func (d *decision) trails(job *part) bool {
	return slices.ContainsFunc(d.sharers(job), func(p *part) bool { return d.older(job.Image.of(p).Used, p.note.Image.Used) != nil })
}

// unsent reports whether the cluster lacks the record of the last holder.
func (d *decision) unsent() bool {
	if d.Cluster == nil || d.m.Turn == 0 {
		return false
	}
	return !d.m.equal(d.Cluster.Record)
}

func (r Record) equal(other Record) bool {
	return r.Unfinished == other.Unfinished && slices.Equal(r.Floors, other.Floors)
}

func pendingJob(p *part) bool { return p.Work == Awaited && !p.note.Done }

func (d *decision) publish() {
	if d.m.Turn != 0 && !d.some(pendingJob) {
		d.m.Unfinished = false
	}
	if !d.unsent() {
		return
	}
	// The definition arrives a moment after the answer, so the same record is not sent again at once.
	if !d.m.equal(d.m.sent) || d.reached(d.m.resendAt) {
		d.try(Action{Verb: Publish, Record: d.m.Record})
	}
}

// ErrPinned is in the error of a Publish if no standby can take over, so that none needs the record yet.
var ErrPinned = errors.New("the service is pinned")

// awaitsRecord keeps an image from the data until the cluster knows of it. After a failure, that only applies to the
// first start of an image that would make the cluster's one too old.
func (d *decision) awaitsRecord(p *part) bool {
	switch failure := d.m.run.unpublished; {
	case !d.unsent():
		return false
	case failure == nil:
		return true
	case p.note.history.begun || errors.Is(failure, ErrPinned):
		return false
	}
	withoutAccept := service.Spec{Images: []api.UsedImage{p.Image.Used}} // a person may withdraw --accept later
	return failover.CheckImages(withoutAccept, []api.UsedImage{floorOf(d.m.Agreed, p.Name)}) != nil
}
