package locks

import (
	"math"
	"math/rand/v2"
	"time"
)

// fault is one entry of a sequence.
type fault struct {
	kind   int           // index in kinds
	holder bool          // affects the device that runs the program
	lasts  time.Duration // the duration of the fault
	pause  time.Duration // the pause before the fault
	years  int           // the change of a clock
}

const (
	// The shortest and the longest duration of a fault in TTLs. The distribution is logarithmic, so
	// short faults are as frequent as long ones.
	shortest = 0.25
	longest  = 3.0
	// holderShare is the number of faults out of ten that affect the device that runs the program.
	holderShare = 8
	mostYears   = 30
	// clocksOf is the seed whose clusters have clocks that can be set.
	clocksOf = 0
)

// sequence returns the faults of a seed, beginning with the fault number from.
func sequence(seed uint64, from int, ttl time.Duration) func() fault {
	r, possible := rand.New(rand.NewPCG(seed, 0)), len(kinds)
	if seed != clocksOf {
		possible-- // the last one sets a clock
	}
	next := func() fault {
		lasts := shortest * math.Pow(longest/shortest, r.Float64())
		return fault{
			kind: r.IntN(possible), holder: r.IntN(10) < holderShare,
			lasts: time.Duration(lasts * float64(ttl)), pause: time.Duration(r.Float64() * float64(ttl) / 2),
			years: r.IntN(2*mostYears+1) - mostYears,
		}
	}
	for range from {
		next()
	}
	return next
}

// brief is the longest outage that a running copy should survive, in TTLs.
const brief = 0.4

// harmless reports whether the running copy should survive the fault.
func (f fault) harmless(ttl time.Duration) bool {
	switch kinds[f.kind].name {
	case "program killed":
		return false
	case "power off", "all processes killed", "wrapper killed":
		return !f.holder
	case "disk stalled", "clock set", "program stopped":
		return true
	}
	return !f.holder || f.lasts.Seconds() <= brief*ttl.Seconds()
}

// powerOff is the index of the power cut in kinds.
const powerOff = 0

// kinds has the kinds of faults with their repairs.
var kinds = []struct {
	name       string
	harm, mend func(*device)
	program    bool // the fault affects only the device that runs the program
}{
	{"power off", (*device).killAll, (*device).powerOn, false},
	{"all processes killed", (*device).killAll, (*device).startAll, false}, // the operating system goes on
	{"server killed", func(d *device) { d.kill(d.server()); d.processes[0].held = true }, func(d *device) { d.processes[0].held = false }, false},
	{"server stopped", func(d *device) { d.stop(d.server()) }, func(d *device) { d.resume() }, false},
	{"wrapper killed", func(d *device) { d.kill(d.wrapper()); d.last().held = true }, func(d *device) { d.last().held = false }, false},
	{"wrapper stopped", func(d *device) { d.stop(d.wrapper()) }, func(d *device) { d.resume() }, false},
	{"program killed", func(d *device) { d.kill(d.copy()) }, func(*device) {}, true},
	{"program stopped", func(d *device) { d.stop(d.copy()) }, func(d *device) { d.resume() }, true},
	{"cable pulled", func(d *device) { d.c.net.Unplug(d.i, true) }, func(d *device) { d.c.net.Unplug(d.i, false) }, false},
	{"switch cut off", func(d *device) { d.c.net.Isolate(d.i) }, func(d *device) { d.c.net.Heal() }, false},
	{"device not heard", func(d *device) { d.c.net.Mute(d.i, true) }, func(d *device) { d.c.net.Mute(d.i, false) }, false},
	{"device hears nothing", func(d *device) { d.c.net.Deafen(d.i, true) }, func(d *device) { d.c.net.Deafen(d.i, false) }, false},
	{"disk stalled", (*device).stallDisk, func(*device) {}, false},
	{"clock set", func(d *device) { d.clock.Store(int64(d.fault.years) * secondsPerYear) }, func(d *device) { d.clock.Store(0) }, false},
}
