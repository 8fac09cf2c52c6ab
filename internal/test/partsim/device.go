package partsim

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

const (
	bootTime    = 4 * time.Second
	restartTime = time.Second // of a supervisor or dockerd
)

// device is a host with edgeraft.
type device struct {
	*host
	w     *world
	index int
	off   bool
	// rebooting says that it goes off as soon as its supervisor has ended.
	rebooting bool
	boots     int
	bootedAt  time.Duration
	super     *supervisor // or nil

	accepted         int // the version in the accepted files
	acceptedSettings int
	chosen           bool // by `data import`
	upgrading        bool // apt is at work
	barred           error
	spoiled          bool // its dockerd does not answer when it next gets the lock
	added            int
	edited           bool
	turn             uint64 // the token of its last run
	killAt           time.Duration
	// stored outlasts a supervisor, and card a boot.
	stored, card reconcile.Memory
}

func newDevice(w *world, index int) *device {
	d := &device{host: newHost(&w.clock, w.Setup), w: w, index: index, accepted: 1}
	d.changed = func() {
		if d.super != nil {
			d.super.wake()
		}
	}
	d.started = func(s *slot, i image, by actor) { w.judge.started(d, s, i, by) }
	d.supervise()
	return d
}

func (d *device) supervise() {
	boots := d.boots
	d.after(restartTime, func() {
		if d.boots == boots && d.super == nil {
			startSupervisor(d)
		}
	})
}

func (d *device) dropSupervisor() {
	if s := d.super; s != nil {
		d.super = nil
		for _, a := range s.busy {
			a.task.ended = true
		}
	}
}

// killSupervisor leaves the parts to the guard.
func (d *device) killSupervisor() {
	if d.super == nil {
		return
	}
	if role := d.super.role; role > reconcile.Preparing {
		d.gate = false
		d.frozen = true
		if !d.w.Freeze || role == reconcile.Leaving {
			d.clear()
		}
	}
	d.dropSupervisor()
	if d.rebooting {
		d.cutPower(rebootTime)
		return
	}
	d.supervise()
}

// clear ends a run.
func (d *device) clear() {
	d.fence()
	d.killAt = 0
	d.edited = false
}

func (d *device) cutPower(lasts time.Duration) {
	if d.off {
		return
	}
	d.dropSupervisor()
	d.off = true
	d.rebooting = false
	d.boots++
	d.stored = d.card
	d.clear()
	for _, s := range d.slots {
		if d.end(s, reconcile.Killed); d.setup.Units {
			s.state = reconcile.Stopped
			s.start = 0
		}
	}
	if !d.setup.Units {
		d.stopDocker()
	}
	d.after(lasts, func() {
		d.off = false
		d.bootedAt = d.now
		d.w.judge.booted(d)
		d.startDocker()
		d.supervise()
	})
}

// adopt accepts the files if all of a person's containers match them.
func (d *device) adopt() {
	loose := slices.DeleteFunc(slices.Clone(d.slots), func(s *slot) bool { return !s.loose })
	differs := func(s *slot) bool {
		return s.image.reference != d.released(s, d.version).reference || s.settings != d.settings
	}
	var fresh bool
	for _, s := range loose {
		fresh = fresh || !s.adopted
		s.adopted = true
	}
	if !fresh {
		return
	}
	for _, s := range loose {
		s.known = s.known || !differs(s)
	}
	if !slices.ContainsFunc(loose, differs) {
		d.accept()
	}
}

func (d *device) accept() {
	d.accepted = d.version
	d.acceptedSettings = d.settings
}

// unaccepted reports whether the files have an edit.
func (d *device) unaccepted() bool {
	retagged := d.accepted != d.version && !d.setup.Latest
	return retagged || d.acceptedSettings != d.settings
}

// editFiles makes all containers older than the files.
func (d *device) editFiles() {
	for _, s := range d.slots {
		s.overtaken = s.overtaken || !s.adopted
		s.adopted = true
	}
}

func (d *device) retries(s *slot) bool {
	if d.super == nil {
		return false
	}
	between := d == d.w.home && !d.gate
	if between && d.couldRun() {
		return d.super.plan.Memory.Notes[s.Name].Hold == ""
	}
	why := d.super.plan.Why[s.Name]
	return why == reconcile.Crashed || why == reconcile.Underway
}

func (d *device) states() States {
	states := States{}
	for _, s := range d.slots {
		states[s.Name] = d.stateOf(s)
		tries := d.works(s) || d.retries(s)
		if tries && d.doomed(s) {
			states[s.Name] = Failing
		}
	}
	return states
}

// recovers reports whether only time is needed for a change.
func (d *device) recovers() bool {
	if d.super == nil || d.super.out || d.super.awaitsReturn() {
		return true
	}
	var doomed []string
	for _, s := range d.slots {
		if d.doomed(s) || (s.Job && !d.gate) { // a job only runs for the others
			doomed = append(doomed, s.Name)
		}
	}
	restless := d.setup.withBound(doomed...)
	return slices.ContainsFunc(d.slots, func(s *slot) bool { return d.retries(s) && !slices.Contains(restless, s.Name) })
}

func (d *device) leaves() bool { return d.super != nil && d.super.role == reconcile.Leaving }

func (d *device) couldRun() bool {
	wanted := !d.w.cluster.cut && !d.w.cluster.Halted
	return wanted && d.super.unfit() == nil
}

func (d *device) lacksTag() bool {
	return slices.ContainsFunc(d.slots, func(s *slot) bool { return s.Image != "" && d.tagged(s, d.accepted).version == 0 })
}
