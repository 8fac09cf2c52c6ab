package partsim

import (
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

const (
	// A world has settled when no state has changed for quietTime. It must do so within settleLimit.
	quietTime   = 25 * time.Second
	settleLimit = 10 * time.Minute
	// loopTime is enough for a crash loop to move a service.
	loopTime = 3 * time.Minute
	// checkGrace is what --check adds, because the working parts may start slowly after the restart of the whole service.
	checkGrace = 2 * time.Minute
)

// Options change a Run.
type Options struct {
	Hide  func(*reconcile.Facts) // before each call of Decide
	Trace io.Writer
}

// Outcome is the result of a Run.
type Outcome struct {
	Err     error          // the judge's first objection
	States  []States       // after each step, or nil if the next one has not let it settle
	Holders []int          // the index of the last holder after each step
	Used    map[string]int // by the name of an Exception
	Blocked bool           // a command has waited for the network, which has therefore come back
}

type world struct {
	clock
	History
	Options
	Outcome
	random  *rand.Rand
	devices []*device
	home    *device // the last holder
	cluster cluster
	owner   owner
	judge   judge
}

// Run plays a History. It always gives the same Outcome.
func Run(h History, o Options) Outcome {
	w := &world{History: h, Options: o, Outcome: Outcome{Used: map[string]int{}}}
	w.reseed("")
	w.owner.w = w
	for i := range 3 {
		w.devices = append(w.devices, newDevice(w, i))
	}
	w.home = w.devices[0]
	w.judge.begin(w)
	w.pass(quietTime)
	for i, step := range h.Steps {
		w.take(step)
		var states States
		if i+1 == len(h.Steps) || h.Steps[i+1].After == 0 {
			states = w.settle()
		}
		for name, want := range step.Expect {
			if states[name] != want {
				w.fail("after %q, the states are %q", step, states)
			}
		}
		w.States = append(w.States, states)
		w.Holders = append(w.Holders, w.home.index)
		if w.Err != nil {
			return w.Outcome
		}
	}
	w.reconnect()
	if w.settle().failing() {
		moves := w.Used[moved.Name]
		w.pass(loopTime)
		if w.Check {
			w.pass(checkGrace)
		}
		if states := w.settle(); w.Used[moved.Name] == moves {
			w.judge.checkLoop(states)
		}
	}
	return w.Outcome
}

// reseed keeps the delays after a step the same when Shrink removes an earlier one.
func (w *world) reseed(step string) {
	sum := fnv.New64()
	_, _ = io.WriteString(sum, step)
	w.random = rand.New(rand.NewPCG(sum.Sum64(), 0))
}

func (w *world) take(step Step) {
	_, typed := commands[step.Verb]
	event := events[step.Verb]
	if !slices.Contains(faults, step.Verb) {
		w.awaitOwner()
		w.judge.commanded = w.judge.commanded || !slices.Contains(failures, step.Verb)
	}
	w.pass(step.After)
	step.Expect = nil
	w.reseed(step.String())
	w.trace("STEP %v", step)
	if typed {
		w.owner.enter(step)
	} else {
		event(w, step.Args)
	}
	if slices.Contains(failures, step.Verb) {
		w.judge.excuseRestarts(step.Args)
	} else {
		w.judge.starts = nil
	}
}

func (w *world) awaitOwner() {
	for began := w.now; w.Err == nil && !w.owner.ready(); w.pass(stepTime) {
		if w.now-began > quietTime && w.cluster.cut {
			w.Blocked = true
			w.reconnect()
		}
		if w.now-began > 2*settleLimit {
			w.fail("a command never ends")
		}
	}
}

func (w *world) settle() States {
	w.awaitOwner()
	began := w.now
	states := w.home.states()
	for quiet := w.now; w.Err == nil && w.now-quiet < quietTime; {
		w.pass(2300 * time.Millisecond)
		if now := w.home.states(); !maps.Equal(now, states) || slices.ContainsFunc(w.devices, (*device).recovers) {
			states = now
			quiet = w.now
		}
		if w.now-began > settleLimit {
			w.fail("the service does not settle")
		}
	}
	w.trace("SETTLED %v", states)
	w.judge.compare(states)
	return states
}

func (w *world) fail(format string, args ...any) {
	if w.Err == nil {
		w.Err = fmt.Errorf(format, args...)
		w.trace("FAILED %v", w.Err)
		w.Trace = nil
	}
}

func (w *world) trace(format string, args ...any) {
	if w.Trace != nil {
		fmt.Fprintf(w.Trace, "%7.2f %s\n", w.now.Seconds(), fmt.Sprintf(format, args...))
	}
}
