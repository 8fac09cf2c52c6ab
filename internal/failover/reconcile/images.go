package reconcile

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// A plain device starts its containers again with the images that they have, whatever a pull, a build or a prune has
// done to the tags. So does the last holder. The choice is one for the whole project, whose images may belong together.

// chooseImages returns Plan.Kept and Plan.Unfit.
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

func (d *decision) keepsImages(tagsFit bool) bool {
	all := d.containers()
	switch {
	case d.m.Occasion == Arrival:
		return false
	case d.some(isHeld): // a newer image might migrate half a restore
		return true
	case tagsFit && d.m.Occasion == Request:
		return false
	case !slices.ContainsFunc(all, d.cannotGoOn):
		return !tagsFit || slices.ContainsFunc(all, tagMoved)
	}
	return !tagsFit && d.halfUpgraded() // what is outdated waits, and the rest runs
}

// halfUpgraded reports whether a person has given only some of the parts that share an image a new one.
func (d *decision) halfUpgraded() bool {
	return slices.ContainsFunc(d.containers(), func(p *part) bool { return behind(p) || !d.inStep(p) })
}

// noteImage lets a part that has never had an image take that of its tag, so that it forces no other one to.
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

func tagMoved(p *part) bool { return p.Tagged.ID != p.note.Image.ID }

// cannotGoOn reports whether a part has no image of its own to start with.
func (d *decision) cannotGoOn(p *part) bool {
	switch {
	case p.note.Done: // a plain device does not need it after a boot
		return false
	case p.Hooked && p.Tagged.ID != "": // the hook must not be newer than its part
		return d.lacksImage(p)
	}
	return !d.repeatable(p)
}

// repeatable reports whether a part can start as it has last run, and as root has accepted it.
func (d *decision) repeatable(p *part) bool {
	accepted := p.Image.ID != "" && p.Image.ID == p.note.Accepted
	return accepted && !d.outdated(p)
}

// upgrades reports whether the tag of a part may migrate the data.
func (d *decision) upgrades(p *part) bool {
	if !d.HasData || p.Unit {
		return false
	}
	rebuilt := p.note.Image.ID != "" && tagMoved(p)
	return rebuilt || failover.Upgrades(service.Spec{Images: d.m.Floors}, []api.UsedImage{p.Tagged.Used})
}

// open gives the parts their containers, once in each run.
func (d *decision) open() {
	all := d.containers()
	made, ended := d.result(Verb.Makes)
	inUse := slices.ContainsFunc(all, func(p *part) bool { return p.Loose || p.State.Active() })
	switch {
	case d.doing(Verb.Makes):
		if d.touched { // two runs of Compose would replace each other's containers
			d.cancel(Verb.Makes)
		}
	case d.some(isUnknown):
	case made.Err != nil && !d.touched:
		d.end(Ending{Err: made.Err})
	case ended && !made.Dropped:
		d.noteMade(made.Verb)
	case len(all) == 0 || inUse:
		d.opened()
	case d.resting() && d.m.Occasion != Arrival:
		d.opened()
	case d.some(d.commanded) || d.some(d.unitComes):
	default:
		d.makeContainers()
	}
}

// unitComes is for a unit that may set up a disk or an interface for the project.
func (d *decision) unitComes(p *part) bool { return p.Unit && d.delays(p, Started) }

func (d *decision) makeContainers() {
	kept, unfit := d.chooseImages()
	goesOn := d.m.Occasion == Return && !d.some(d.lacksImage)
	switch {
	case unfit != nil:
		d.end(Ending{Err: unfit})
	case kept != nil, goesOn && d.Mixed:
		d.complete()
	case d.m.Unfinished || d.some(d.upgrades):
		d.do(Action{Verb: Upgrade})
	case goesOn: // a pull may move the tags at any moment
		d.complete()
	default:
		d.do(Action{Verb: Renew})
	}
}

func (d *decision) lacksImage(p *part) bool {
	current := d.repeatable(p) && !tagMoved(p)
	return !p.Unit && !current
}

func (d *decision) complete() {
	images := map[string]Image{}
	for _, p := range d.containers() {
		if d.repeatable(p) && p.note.Hold == "" {
			images[p.Name] = p.Image
		}
	}
	d.do(Action{Verb: Complete, Images: images})
}

// ahead reports whether a part has a newer image than one that shares its tag.
func (d *decision) ahead(p *part) bool {
	return slices.ContainsFunc(d.sharers(p), func(other *part) bool { return d.older(other.Image.Used, p.Image.of(other).Used) != nil })
}

// inStep reports whether all containers that share the tag of a part have its image.
func (d *decision) inStep(p *part) bool {
	if p.Image.ID == "" {
		return true
	}
	return !slices.ContainsFunc(d.sharers(p), func(other *part) bool { return other.Image.ID != "" && other.Image.ID != p.Image.ID })
}

// noteMade lets the jobs run again, unless a person may be restoring the data, or has given a part another image.
func (d *decision) noteMade(verb Verb) {
	followsTags := verb != Complete && !d.touched
	if followsTags && d.some(d.ahead) { // a pull has come in between
		d.do(Action{Verb: verb})
		return
	}
	held := d.some(isHeld)
	for _, p := range d.containers() {
		if verb != Complete {
			p.note.Image = p.Image
		}
	}
	for _, p := range d.containers() {
		untouched := !held && !p.note.Passed
		anew := verb != Complete || untouched
		again := anew && d.repeatable(p)
		if again && d.inStep(p) {
			p.note.Done = false
		}
	}
	if verb == Upgrade && d.some(pendingJob) {
		d.m.Unfinished = true
	}
	d.opened()
}

func (d *decision) opened() {
	d.m.Stage = Open
	d.m.Occasion = Return
	if d.some(isHeld) {
		d.log("the service still waits to be started by hand")
	}
}
