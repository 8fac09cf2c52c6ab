package partsim

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

const (
	jobTime     = 2 * time.Second
	warmUp      = 700 * time.Millisecond // until a program is healthy, or fails
	policyDelay = time.Second
)

// host is a computer with systemd and Docker.
type host struct {
	*clock
	setup  Setup
	slots  []*slot
	serial int

	gate     bool // it is open
	frozen   bool // what is fenced
	deferred []func()

	dockerDown bool
	version    int            // that a pull gets
	settings   int            // counts the edits of the files
	tags       map[string]int // the version of each reference
	images     map[string]bool
	oneOffs    []*reconcile.ComposeRun

	changed func()
	started func(s *slot, i image, by actor)
}

type actor uint8

const (
	person actor = iota
	edgeraft
	policy
)

// slot is the place of one part on a host.
type slot struct {
	Part
	recreations int // by a person
	succeeded   int // the highest version with which it has exited with 0
	broken      bool
	unplugged   bool // it lacks its device file, and counts as broken
	wasSeen     bool // with a container, by a supervisor
	aborted     bool // its last run has failed, and not through the fence
	instance
}

// instance is a unit or a container.
type instance struct {
	id        int
	image     image
	loose     bool
	adopted   bool // its files have been looked at
	overtaken bool // they were edited before that
	byHand    bool // its last start
	edited    bool // on the plain device: it is down for changed files
	warm      bool // it has run for warmUp
	unseen    bool // a person has made or started it since the last look
	signalled bool
	annexed   bool // it is loose, but fenced and without its policy
	settings  int  // as in its files
	known     bool // edgeraft has the configuration with those settings
	state     reconcile.State
	exit      reconcile.Exit
	start     int
	halted    bool // a stop has switched its policy off
}

func (i instance) runs() bool   { return i.state.Active() }
func (i instance) fenced() bool { return !i.loose || i.annexed }
func (i instance) exists() bool { return i.state != reconcile.Absent }

func newHost(c *clock, setup Setup) *host {
	h := &host{clock: c, setup: setup, version: 1, tags: map[string]int{}, images: map[string]bool{}}
	h.changed = func() {}
	h.started = func(*slot, image, actor) {}
	for _, p := range setup.Parts {
		s := &slot{Part: p, instance: instance{state: reconcile.Absent}}
		h.slots = append(h.slots, s)
		if setup.Units {
			s.instance = instance{state: reconcile.Stopped, image: image{version: 1}}
		} else {
			h.pull(s)
		}
	}
	return h
}

func (h *host) slot(name string) *slot {
	return h.slots[slices.IndexFunc(h.slots, func(s *slot) bool { return s.Name == name })]
}

func (h *host) next() int {
	h.serial++
	return h.serial
}

func (h *host) isFrozen(s *slot) bool { return h.frozen && s.fenced() }
func (h *host) works(s *slot) bool    { return s.runs() && !h.isFrozen(s) }

// doomed reports whether the program of a part cannot keep running.
func (h *host) doomed(s *slot) bool {
	if s.Uses != "" {
		if used := h.slot(s.Uses); !used.runs() || h.doomed(used) {
			return true
		}
	}
	survived := s.warm && s.runs()
	return s.broken && !survived
}

// lasts reports whether the program of a part runs, and will keep running.
func (h *host) lasts(s *slot) bool { return s.runs() && !h.doomed(s) }

var errUnhealthy = errors.New("app does not answer")

// check is the --check of a History.
func (h *host) check() error {
	if !h.passes() {
		return errUnhealthy
	}
	return nil
}

func (h *host) passes() bool {
	app := h.slot("app")
	return h.works(app) && !h.doomed(app)
}

// run starts the program of a part.
func (h *host) run(s *slot, by actor) {
	s.start = h.next()
	s.halted = false
	s.signalled = false
	s.warm = false
	s.edited = false
	s.byHand = by == person
	s.unseen = s.byHand
	s.state = reconcile.Up
	if s.Checked {
		s.state = reconcile.Changing
	}
	h.started(s, s.image, by)
	h.changed()
	h.later(s, warmUp, func() {
		if h.doomed(s) {
			h.end(s, reconcile.Failure)
			return
		}
		if s.warm = true; s.state == reconcile.Changing {
			s.state = reconcile.Up
			h.changed()
		}
	})
	if s.Job {
		h.later(s, jobTime, func() { h.end(s, reconcile.Success) })
	}
}

// later lets the present run of a program do something.
func (h *host) later(s *slot, d time.Duration, do func()) {
	start := s.start
	h.after(d, func() {
		switch {
		case s.start != start || !s.runs():
		case h.isFrozen(s):
			h.deferred = append(h.deferred, func() {
				if s.start == start {
					h.later(s, d, do)
				}
			})
		default:
			do()
		}
	})
}

func (h *host) thaw() {
	h.frozen = false
	for _, do := range h.deferred {
		do()
	}
	h.deferred = nil
}

func (h *host) end(s *slot, exit reconcile.Exit) {
	if !s.runs() {
		return
	}
	s.state = reconcile.Ended
	if s.exit = exit; exit == reconcile.Success {
		s.succeeded = max(s.succeeded, s.image.version)
	}
	killed := exit == reconcile.Killed && h.gate
	s.aborted = exit == reconcile.Failure || killed
	h.changed()
	start := s.start
	h.after(policyDelay, func() {
		if s.start == start && !s.halted {
			h.applyPolicy(s)
		}
	})
	for _, user := range h.slots {
		if user.Uses == s.Name {
			h.later(user, warmUp, func() {
				if !s.runs() {
					h.end(user, reconcile.Failure)
				}
			})
		}
	}
}

func (h *host) applyPolicy(s *slot) {
	applies := s.Restart != "" && !s.fenced()
	due := s.state == reconcile.Ended && !h.dockerDown
	if applies && due {
		h.run(s, policy)
	}
}

func (h *host) terminate(s *slot) {
	if s.Job {
		h.end(s, reconcile.Failure)
	}
	h.end(s, reconcile.Success)
}

// stop leaves no trace on a part that has ended.
func (h *host) stop(s *slot) {
	s.halted = true
	s.edited = false
	if s.runs() {
		h.terminate(s)
		s.state = reconcile.Stopped
	}
}

// fence closes the gate, and kills what is behind it.
func (h *host) fence() {
	h.gate = false
	for _, s := range h.slots {
		if s.fenced() {
			h.end(s, reconcile.Killed)
		}
	}
	h.thaw()
}

func (h *host) stateOf(s *slot) string {
	switch {
	case !s.runs():
		return Down
	case h.isFrozen(s):
		return Frozen
	}
	return strconv.Itoa(s.image.version)
}
