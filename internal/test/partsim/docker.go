package partsim

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

var (
	errNoDocker    = errors.New("dockerd does not answer")
	errNoContainer = errors.New("no such container")
	errNoImage     = errors.New("no such image")
	errRefused     = errors.New("the gate is closed")
	errNoDevice    = errors.New("no such device file")
	errDependency  = errors.New("a dependency has failed")
)

// image has the version 0 if it is missing.
type image struct {
	reference string
	version   int
}

func (i image) id() string {
	name, _, _ := strings.Cut(i.reference, ":")
	return name + "@" + strconv.Itoa(i.version)
}

func (i image) fact(part string) reconcile.Image {
	if i.version == 0 {
		return reconcile.Image{Reference: i.reference}
	}
	name, tag, _ := strings.Cut(i.reference, ":")
	used := api.UsedImage{Part: part, Name: name, Tag: tag, Version: strconv.Itoa(i.version), Digest: i.id(), Built: int64(i.version)}
	return reconcile.Image{ID: used.Digest, Reference: i.reference, Used: used}
}

func imageOf(i reconcile.Image) image { return image{i.Reference, int(i.Used.Built)} }

// released returns the image that the registry has for a part, under files that name a version.
func (h *host) released(s *slot, version int) image {
	switch {
	case s.Image != "app":
		return image{s.Image + ":1", 1}
	case h.setup.Latest:
		return image{"app", version}
	}
	return image{"app:" + strconv.Itoa(version), version}
}

// tagged is like released, for the images on this host.
func (h *host) tagged(s *slot, version int) image {
	reference := h.released(s, version).reference
	return image{reference, h.tags[reference]}
}

func (h *host) pull(s *slot) { h.store(h.released(s, h.version)) }

func (h *host) store(i image) {
	h.tags[i.reference] = i.version
	h.images[i.id()] = true
	h.changed()
}

// resolve returns the image that a person's Compose takes.
func (h *host) resolve(s *slot) image {
	if h.tagged(s, h.version).version == 0 {
		h.pull(s)
	}
	return h.tagged(s, h.version)
}

// call makes a step fail without dockerd.
func (h *host) call(o op) op {
	return func() error {
		if h.dockerDown {
			return errNoDocker
		}
		return o()
	}
}

// each returns one call for each of the parts.
func (h *host) each(names []string, do func(*slot)) (ops []op) {
	for _, name := range names {
		ops = append(ops, h.call(always(func() { do(h.slot(name)) })))
	}
	return ops
}

func (h *host) create(s *slot, i image, loose bool) {
	h.stop(s)
	s.instance = instance{id: h.next(), image: i, loose: loose, settings: h.settings, state: reconcile.Created}
	h.changed()
}

func (h *host) remove(s *slot) {
	h.stop(s)
	s.instance = instance{state: reconcile.Absent}
	h.changed()
}

func (h *host) startContainer(s *slot, by actor) error {
	switch {
	case !s.exists():
		return errNoContainer
	case s.runs():
	case s.unplugged && by == edgeraft:
		s.state = reconcile.Refused
		s.start = h.next()
		h.changed()
		return errNoDevice
	case s.loose || h.gate:
		h.run(s, by)
	default:
		s.state = reconcile.Refused
		s.start = h.next()
		h.changed()
		return errRefused
	}
	return nil
}

func (h *host) dockerStart(names []string) (ops []op) {
	for _, name := range names {
		ops = append(ops, h.call(func() error { return h.startContainer(h.slot(name), person) }))
	}
	return ops
}

func (h *host) dockerStop(names []string) []op {
	ops := h.each(names, h.stop)
	slices.Reverse(ops)
	return ops
}

func (h *host) dockerRemove(names []string) []op { return h.each(names, h.remove) }
func (h *host) composePull(names []string) []op  { return h.each(names, h.pull) }

func (h *host) composeDown(names []string) []op {
	return append(h.dockerStop(names), h.dockerRemove(names)...)
}

// dockerRestart passes by the parts without a container, as Compose does.
func (h *host) dockerRestart(names []string) (ops []op) {
	for i, name := range names {
		if h.slot(name).exists() {
			ops = slices.Concat(ops, h.dockerStop(names[i:i+1]), h.dockerStart(names[i:i+1]))
		}
	}
	return ops
}

// composeCreate replaces each container that differs from the files. Those in the slice always do.
func (h *host) composeCreate(names []string) (ops []op) {
	for _, name := range names {
		s := h.slot(name)
		ifDiffers := func(do func()) op {
			return h.call(always(func() {
				same := s.image == h.resolve(s) && s.settings == h.settings
				if !same || !s.loose {
					do()
				}
			}))
		}
		ops = append(ops, ifDiffers(func() { h.stop(s) }), ifDiffers(func() {
			h.create(s, h.resolve(s), true)
			s.recreations++
			s.unseen = true
		}))
	}
	return ops
}

// composeStart begins with the parts that wait for nothing, and passes by those without a container.
func (h *host) composeStart(names []string) []op {
	var first, later []op
	for _, name := range names {
		s := h.slot(name)
		start := h.call(func() error {
			if !s.exists() {
				return nil
			}
			return h.startContainer(s, person)
		})
		for _, need := range s.DependsOn {
			if slices.Contains(names, need.Name) { // otherwise the command has --no-deps
				later = append(later, h.call(func() error { return h.awaitNeed(need) }))
			}
		}
		if len(s.DependsOn) == 0 {
			first = append(first, start)
		} else {
			later = append(later, start)
		}
	}
	return append(first, later...)
}

func (h *host) awaitNeed(need reconcile.Need) error {
	s := h.slot(need.Name)
	succeeded := s.state == reconcile.Ended && s.exit == reconcile.Success
	switch {
	case need.Until == reconcile.Started:
	case need.Until == reconcile.Healthy && s.state == reconcile.Up:
	case need.Until == reconcile.Completed && succeeded:
	case s.runs():
		return errNotYet
	default:
		return errDependency
	}
	return nil
}

func (h *host) composeUp(names []string) []op {
	return append(h.composeCreate(names), h.composeStart(names)...)
}

func (h *host) composeRun(names []string) []op {
	o := &reconcile.ComposeRun{Container: strconv.Itoa(h.next()), Name: names[0], Runs: true}
	end := h.now + jobTime
	return append(h.each(names[:1], func(s *slot) {
		o.Image = h.resolve(s).fact(s.Name)
		h.oneOffs = append(h.oneOffs, o)
		h.started(&slot{Part: Part{Image: s.Image, Job: true}}, h.resolve(s), person)
		h.changed()
		h.after(end-h.now, func() {
			o.Runs = false
			h.changed()
		})
	}), h.call(until(func() bool { return !o.Runs })))
}

func (h *host) prune([]string) []op {
	return []op{h.call(always(func() {
		clear(h.images)
		for _, s := range h.slots {
			if s.runs() {
				h.images[s.image.id()] = true
			} else {
				h.remove(s)
			}
		}
		maps.DeleteFunc(h.tags, func(reference string, version int) bool { return !h.images[image{reference, version}.id()] })
		h.changed()
	}))}
}

// stopDocker ends all containers, and loses the event log.
func (h *host) stopDocker() {
	h.dockerDown = true
	h.oneOffs = nil
	for _, s := range h.slots {
		if h.terminate(s); s.state == reconcile.Stopped {
			s.state = reconcile.Ended
		}
	}
	h.changed()
}

func (h *host) startDocker() {
	h.dockerDown = false
	for _, s := range h.slots {
		if !s.halted || s.Restart == "always" {
			h.applyPolicy(s)
		}
	}
	h.changed()
}

func (h *host) stall() {
	h.dockerDown = true
	h.changed()
	h.after(stallTime, func() {
		h.dockerDown = false
		h.changed()
	})
}
