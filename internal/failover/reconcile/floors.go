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

// olderError returns a failover.OlderImageError if image is older than the image than, and nil otherwise. Two images
// with no known order give nil both ways, and so does an image that --accept names.
func (d *decision) olderError(image, than api.UsedImage) error {
	if image == than {
		return nil
	}
	return failover.CheckImages(service.Spec{Images: []api.UsedImage{than}, Meant: d.AcceptNames}, []api.UsedImage{image})
}

// belowFloor returns a failover.OlderImageError if an image is older than the floor of its part, and nil otherwise.
func (d *decision) belowFloor(image Image) error {
	return d.olderError(image.Used, floorOf(d.mem.Floors, image.Used.Part))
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
	d.mem.Floors, _ = failover.WithImages(d.mem.Floors, []api.UsedImage{image}, slices.Compact(names))
}

// noteFloors takes each floor that has changed in the cluster since the last call. A floor that this device has changed
// too stays, unless it is older than the cluster's.
func (d *decision) noteFloors() {
	if d.Cluster != nil {
		for _, theirs := range d.Cluster.Floors {
			agreed := floorOf(d.mem.ClusterFloors, theirs.Part)
			ours := floorOf(d.mem.Floors, theirs.Part)
			later := ours != agreed && d.olderError(ours, theirs) == nil
			if theirs != agreed && !later {
				d.setFloor(theirs)
			}
		}
		d.mem.ClusterFloors = d.Cluster.Floors
	}
	// A rollback lowers the floor only when the standbys have the rolled-back data. Otherwise a standby with the newer
	// data could start the older image on that data.
	if !d.RollbackReplicated || d.Role != Holding {
		return
	}
	d.mem.RolledBack = 0
	for _, p := range d.parts {
		if p.note.Rollback {
			p.note.Rollback = false
			d.setFloor(p.note.Image.Used)
		}
	}
}

// noteComposeRuns lets each container of `docker compose run` raise the floors once, because people run migrations with
// that command. Raising them at each call would undo a later rollback.
func (d *decision) noteComposeRuns() {
	// The list is incomplete while dockerd is silent, and a container that was forgotten now would count again later.
	if d.anyPart(isUnknown) {
		return
	}
	known := d.mem.ComposeRuns
	d.mem.ComposeRuns = nil
	for _, o := range d.ComposeRuns {
		d.mem.ComposeRuns = append(d.mem.ComposeRuns, o.Container)
		if parts := d.named(o.Name); len(parts) > 0 && !slices.Contains(known, o.Container) {
			d.raiseSharedFloors(parts[0], o.Image)
		}
	}
}

// sharers returns the containers for which the accepted files name the same image as for p, including p.
func (d *decision) sharers(p *part) []*part {
	return slices.DeleteFunc(d.containers(), func(other *part) bool { return other.Tagged.Reference != p.Tagged.Reference })
}

// forPart returns the image labelled with the name of a part, so that it is compared with that part's floor.
func (i Image) forPart(p *part) Image {
	i.Used.Part = p.Name
	return i
}

// raiseSharedFloors raises the floors of all parts that share a job's image. A job migrates the data for the program in
// its own image, so an older version of that program no longer fits the data.
func (d *decision) raiseSharedFloors(job *part, image Image) {
	for _, p := range d.sharers(job) {
		shared := image.forPart(p)
		if d.olderError(floorOf(d.mem.Floors, p.Name), shared.Used) != nil {
			d.setFloor(shared.Used)
		}
		// The job has migrated past the image of a rollback, which must therefore not lower the floor any more.
		if d.olderError(p.note.Image.Used, shared.Used) != nil {
			p.note.Rollback = false
		}
	}
}

// recordImage records the image of a container that has started, or is about to start.
func (d *decision) recordImage(p *part) {
	before := p.note.Image
	p.note.Image = p.Image
	// The new image may change the data, so the jobs that are done must not be repeated on that data.
	if before.ID != "" && before.ID != p.Image.ID {
		for _, other := range d.parts {
			other.note.ImageChanged = other.note.Done
		}
	}
	p.note.ImageChanged = false
	// An image below the floor lowers the floor only later. See noteFloors.
	if d.belowFloor(p.Image) == nil {
		d.setFloor(p.Image.Used)
	}
	if p.Work != Awaited {
		return
	}
	d.raiseSharedFloors(p, p.Image)
	// The job may have migrated the data for a new build of the same tag. Such builds often have no known order, so the
	// floor does not rule the old build out. Each part that shared the job's old build therefore gets the new build as
	// its Note.Image, and no longer starts by itself with the old one.
	for _, other := range d.sharers(p) {
		together := before.ID != "" && other.note.Image.ID == before.ID
		if shared := p.Image.forPart(other); together && d.olderError(shared.Used, other.note.Image.Used) == nil {
			other.note.Image = shared
		}
	}
}

// lacksLastImage reports whether a container has another image than the one that has last run for its part.
func lacksLastImage(p *part) bool {
	both := p.Image.ID != "" && p.note.Image.ID != ""
	return both && p.Image.ID != p.note.Image.ID
}

// outdated reports whether the image of a container may be too old for the data, so that only a person may start it.
func (d *decision) outdated(p *part) bool {
	if lacksLastImage(p) && !p.note.StartRequested {
		return true
	}
	if p.Work == Awaited && d.jobIsOlder(p) {
		return true
	}
	return d.belowFloor(p.Image) != nil && !p.note.Rollback
}

// jobIsOlder reports whether the image of a job is older than the image of a part for which the job migrates.
func (d *decision) jobIsOlder(job *part) bool {
	return slices.ContainsFunc(d.sharers(job), func(p *part) bool { return d.olderError(job.Image.forPart(p).Used, p.note.Image.Used) != nil })
}

// recordUnsent reports whether this device is the last holder, and the cluster has a different record.
func (d *decision) recordUnsent() bool {
	if d.Cluster == nil || d.mem.HolderToken == 0 {
		return false
	}
	return !d.mem.equal(d.Cluster.Record)
}

func (r Record) equal(other Record) bool {
	return r.Unfinished == other.Unfinished && slices.Equal(r.Floors, other.Floors)
}

func pendingJob(p *part) bool { return p.Work == Awaited && !p.note.Done }

// publish sends the record to the cluster if the cluster lacks it.
func (d *decision) publish() {
	if d.mem.HolderToken != 0 && !d.anyPart(pendingJob) {
		d.mem.Unfinished = false
	}
	if !d.recordUnsent() {
		return
	}
	// The new definition arrives a moment after the answer to Publish, so the same record is not sent again at once.
	if !d.mem.equal(d.mem.sent) || d.reachedOrWakeAt(d.mem.resendAt) {
		d.try(Action{Verb: Publish, Record: d.mem.Record})
	}
}

// ErrPinned is wrapped by the error of a Publish while the service is pinned. No standby can take over then, so no
// standby needs the record yet.
var ErrPinned = errors.New("the service is pinned")

// awaitsRecord reports whether the start of a part must wait until the cluster has the record. Otherwise a standby with
// the older image could take over data that the new image has migrated.
//
// A failed Publish should not keep the service down. The part then waits only if it has not started in this run, and
// its image has a higher version than the cluster's floor.
func (d *decision) awaitsRecord(p *part) bool {
	switch failure := d.mem.run.publishErr; {
	case !d.recordUnsent():
		return false
	case failure == nil:
		return true
	case p.note.restarts.started || errors.Is(failure, ErrPinned):
		return false
	}
	// The images are compared without --accept, because a person may withdraw that option later.
	withoutAccept := service.Spec{Images: []api.UsedImage{p.Image.Used}}
	return failover.CheckImages(withoutAccept, []api.UsedImage{floorOf(d.mem.ClusterFloors, p.Name)}) != nil
}
