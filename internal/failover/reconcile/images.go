package reconcile

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// A plain device restarts its containers with the images that they have, whatever a pull, a build or a prune has done
// to the tags. The last holder does the same. The choice between keeping the images and following the tags is made once
// for the whole project, because its images may only work together.

// chooseImages returns Plan.KeptImages and Plan.Unfit.
func (d *decision) chooseImages() (kept map[string]Image, unfit error) {
	all := d.containers()
	for _, p := range all {
		unfit = cmp.Or(unfit, d.belowFloor(p.Tagged))
	}
	tagsFit := unfit == nil && !slices.ContainsFunc(all, func(p *part) bool { return p.Tagged.ID == "" })
	if !d.keepsImages(tagsFit) {
		return nil, unfit
	}
	kept = map[string]Image{}
	for _, p := range all {
		kept[p.Name] = cmp.Or(p.note.Image, p.Image, p.Tagged)
	}
	return kept, nil
}

// keepsImages reports whether the next run keeps the images that last ran here. tagsFit means that every tag names an
// image that is present and not below its floor.
func (d *decision) keepsImages(tagsFit bool) bool {
	all := d.containers()
	switch {
	case d.mem.Occasion == Arrival:
		return false
	// A person may be restoring the data, and a newer image might migrate half of a restore.
	case d.anyPart(isHeld):
		return true
	case tagsFit && d.mem.Occasion == Request:
		return false
	case !slices.ContainsFunc(all, d.cannotStartAsBefore):
		// Each part can start as it last ran. If no tag has moved, following the tags gives the same images.
		return !tagsFit || slices.ContainsFunc(all, tagMoved)
	}
	// Some part cannot start as it last ran, so the project follows its tags. If that would undo a person's upgrade of
	// some parts, the images are kept: the outdated parts then wait, and the other parts run.
	return !tagsFit && d.halfUpgraded()
}

// halfUpgraded reports whether only some of the parts that share an image have got a new one.
func (d *decision) halfUpgraded() bool {
	return slices.ContainsFunc(d.containers(), func(p *part) bool { return lacksLastImage(p) || !d.sameImageAsSharers(p) })
}

// noteImage notes whether the accepted files name the image of a part. A part that has never had an image takes the
// image of its tag, or it would force the whole project to follow its tags. It does not if a part that shares the tag
// keeps an earlier image.
func (d *decision) noteImage(p *part) {
	never := p.State == Absent && p.note.Image.ID == ""
	differs := func(other *part) bool { return other.note.Image.ID != "" && tagMoved(other) }
	if never && !slices.ContainsFunc(d.sharers(p), differs) {
		p.Image = p.Tagged
	}
	if p.Image.Reference == p.Tagged.Reference {
		p.note.Accepted = p.Image.ID
	}
}

// tagMoved reports whether the tag of a part names another image than the one that has last run for the part.
func tagMoved(p *part) bool { return p.Tagged.ID != p.note.Image.ID }

// cannotStartAsBefore reports whether a part cannot start with the image that it last ran.
func (d *decision) cannotStartAsBefore(p *part) bool {
	switch {
	// A plain device does not run a finished job again after a boot, so the job needs no image.
	case p.note.Done:
		return false
	// A hook runs with the image of the tag, and must not be newer than its part.
	case p.Hooked && p.Tagged.ID != "":
		return d.differsFromTag(p)
	}
	return !d.canRepeatImage(p)
}

// canRepeatImage reports whether a part can start with its present image: root has accepted that image, and it is not
// outdated.
func (d *decision) canRepeatImage(p *part) bool {
	accepted := p.Image.ID != "" && p.Image.ID == p.note.Accepted
	return accepted && !d.outdated(p)
}

// tagMayMigrate reports whether the image that a part's tag names may be newer than the data, and so may migrate it.
func (d *decision) tagMayMigrate(p *part) bool {
	if !d.HasData || p.Unit {
		return false
	}
	rebuilt := p.note.Image.ID != "" && tagMoved(p)
	return rebuilt || failover.Upgrades(service.Spec{Images: d.mem.Floors}, []api.UsedImage{p.Tagged.Used})
}

// openRun gives the parts their containers at the beginning of a run. It is called until the stage is Open.
func (d *decision) openRun() {
	all := d.containers()
	made, ended := d.result(Verb.MakesContainers)
	inUse := slices.ContainsFunc(all, func(p *part) bool { return p.Loose || p.State.Active() })
	switch {
	case d.doing(Verb.MakesContainers):
		// Two runs of Compose would replace each other's containers, so edgeraft gives way to the person.
		if d.containerCommandSeen {
			d.cancel(Verb.MakesContainers)
		}
	case d.anyPart(isUnknown):
	// A failure counts only if no person's command may have caused it.
	case made.Err != nil && !d.containerCommandSeen:
		d.end(Ending{Err: made.Err})
	case ended && !made.Dropped:
		d.noteMade(made.Verb)
	// Containers that a person has made or started are taken as they are, because they may be migrating the data.
	case len(all) == 0 || inUse:
		d.finishOpening()
	// A person has stopped the whole project, so there is nothing to make containers for.
	case d.resting() && d.mem.Occasion != Arrival:
		d.finishOpening()
	// The containers are made after the person's command has ended, and after the units have started.
	case d.anyPart(d.hasCommandAtWork) || d.anyPart(d.unitIsStarting):
	default:
		d.makeContainers()
	}
}

// unitIsStarting reports whether a part is a unit that has yet to start. The containers are made afterwards, because a
// unit may set up a disk or an interface for the project.
func (d *decision) unitIsStarting(p *part) bool { return p.Unit && d.isOnItsWayTo(p, Started) }

// makeContainers chooses how the containers for this run are made.
func (d *decision) makeContainers() {
	kept, unfit := d.chooseImages()
	returnsUnchanged := d.mem.Occasion == Return && !d.anyPart(d.differsFromTag)
	switch {
	case unfit != nil:
		d.end(Ending{Err: unfit})
	// The second case is an unfinished migration after an edit that a person has applied to only some parts. The
	// Upgrade below would make all containers from the edited files, and so change the other parts too.
	case kept != nil, returnsUnchanged && d.PartlyApplied:
		d.makeMissing()
	case d.mem.Unfinished || d.anyPart(d.tagMayMigrate):
		d.do(Action{Verb: Upgrade})
	// The tags are unchanged, but a pull may move them at any moment, so the present images are named explicitly.
	case returnsUnchanged:
		d.makeMissing()
	default:
		d.do(Action{Verb: Recreate})
	}
}

// differsFromTag reports whether a container cannot start with the image that its tag names and that it last ran.
func (d *decision) differsFromTag(p *part) bool {
	current := d.canRepeatImage(p) && !tagMoved(p)
	return !p.Unit && !current
}

// makeMissing plans containers for the parts that lack one, with the images that those parts last ran.
func (d *decision) makeMissing() {
	images := map[string]Image{}
	for _, p := range d.containers() {
		if d.canRepeatImage(p) && p.note.Hold == "" {
			images[p.Name] = p.Image
		}
	}
	d.do(Action{Verb: MakeMissing, Images: images})
}

// newerThanSharers reports whether a part has a newer image than a part that shares its tag.
func (d *decision) newerThanSharers(p *part) bool {
	return slices.ContainsFunc(d.sharers(p), func(other *part) bool { return d.olderError(other.Image.Used, p.Image.forPart(other).Used) != nil })
}

// sameImageAsSharers reports whether all containers that share the tag of a part have that part's image.
func (d *decision) sameImageAsSharers(p *part) bool {
	if p.Image.ID == "" {
		return true
	}
	return !slices.ContainsFunc(d.sharers(p), func(other *part) bool { return other.Image.ID != "" && other.Image.ID != p.Image.ID })
}

// noteMade takes the result of making the containers, and decides which finished jobs run again. If the images were
// kept, no job runs again while a person may be restoring the data, or after another part has got a new image.
func (d *decision) noteMade(verb Verb) {
	followsTags := verb != MakeMissing && !d.containerCommandSeen
	// A pull has moved a tag while the containers were made, so they are made again to get one version.
	if followsTags && d.anyPart(d.newerThanSharers) {
		d.do(Action{Verb: verb})
		return
	}
	held := d.anyPart(isHeld)
	for _, p := range d.containers() {
		if verb != MakeMissing {
			p.note.Image = p.Image
		}
	}
	for _, p := range d.containers() {
		untouched := !held && !p.note.ImageChanged
		anew := verb != MakeMissing || untouched
		again := anew && d.canRepeatImage(p)
		if again && d.sameImageAsSharers(p) {
			p.note.Done = false
		}
	}
	if verb == Upgrade && d.anyPart(pendingJob) {
		d.mem.Unfinished = true
	}
	d.finishOpening()
}

func (d *decision) finishOpening() {
	d.mem.Stage = Open
	d.mem.Occasion = Return
	if d.anyPart(isHeld) {
		d.log("the service still waits to be started by hand")
	}
}
