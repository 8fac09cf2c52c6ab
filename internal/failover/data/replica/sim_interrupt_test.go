package replica_test

import (
	"flag"
	"fmt"
	"testing"
	"time"
)

var cutEvery = flag.Int("cut-every", 23, "TestInterruptedChoice strikes at one in so many steps of a command")

// choice prepares a command that replaces the data, while the program runs on a. It returns the device that carries
// the command out.
type choice func(w *world, a, b *device) (target *device, command func(meanwhile func()) error)

var choices = map[string]choice{
	"restore on the holder": func(w *world, _, b *device) (*device, func(func()) error) {
		y := w.earlierState()
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		return b, func(meanwhile func()) error { return w.restore(y, meanwhile) }
	},
	"restore on a standby": func(w *world, _, b *device) (*device, func(func()) error) {
		y := w.earlierState()
		return b, func(meanwhile func()) error { return w.restore(y, meanwhile) }
	},
	"import on the only copy": func(w *world, a, b *device) (*device, func(func()) error) {
		archive := w.export()
		b.cutPower()
		w.write("ledger", block, 3*block)
		w.sleep(2 * (maxLoss + ttl))
		w.must(a.card.flush())
		return a, func(meanwhile func()) error { return w.importOn(a, archive, meanwhile) }
	},
	"use of a standby": func(w *world, _, b *device) (*device, func(func()) error) {
		w.write("ledger", block, 3*block)
		w.settle()
		want := exactly(w.judge.last.state)
		return b, func(meanwhile func()) error { return w.use(b, false, want, meanwhile) }
	},
}

// earlierState changes the files, and returns the way back that the standby then has.
func (w *world) earlierState() *way {
	before := w.judge.last.state
	w.write("ledger", block, 3*block)
	w.empty("notes")
	w.settle()
	return w.wayTo(before, before.names()...)
}

// strikes interrupt a command at its nth step, and report whether the command has had so many.
var strikes = map[string]func(w *world, d *device, n int) bool{
	"cut at open": (*world).cutAtOpen,
	"cut at message": func(w *world, d *device, n int) bool {
		w.cutAfter(d, n)
		return n < choiceMessages
	},
	"partition at message": func(w *world, d *device, n int) bool {
		w.awaitMessages(d, n, ttl)
		w.isolate(d)
		w.sleep(time.Minute)
		w.reconnect(d)
		return n < choiceMessages
	},
	"late commit and cut at message": func(w *world, d *device, n int) bool {
		w.cluster.delay = delay{by: 2 * noticeWithin, onlyData: true}
		w.cutAfter(d, n)
		return n < choiceMessages
	},
}

// choiceMessages is more than a device exchanges from the begin of a command to the start of the program.
const choiceMessages = 50

// With a partition or a cut of the command's target alone, the other device could hide that the target has lost its copy.
// So the program must run there too in the end.
func TestInterruptedChoice(t *testing.T) {
	needExt4(t)
	t.Parallel()
	for i, name := range sortedKeys(choices) {
		for j, how := range sortedKeys(strikes) {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				for n, more := 1+(i+j)%*cutEvery, true; more && !t.Failed(); n += *cutEvery {
					t.Run(fmt.Sprint(n), func(t *testing.T) {
						simulate(t, setup{devices: 2, ext4: how == "cut at open"}, func(w *world) {
							more = w.interrupt(choices[name], func(d *device) bool { return strikes[how](w, d, n) })
						})
					})
				}
			})
		}
	}
}

// interrupt plays one interrupted command, and returns the result of strike.
func (w *world) interrupt(c choice, strike func(*device) bool) (struck bool) {
	w.provide(w.devices[0], ledger)
	w.found()
	w.settle()
	target, command := c(w, w.devices[0], w.devices[1])
	_ = command(func() { struck = strike(target) }) // the error does not tell on which data the service returns
	if target.off() {
		target.boot()
	}
	w.expectReturn()
	w.cluster.delay = delay{}
	w.await("the late proposal has committed", func() bool { return w.cluster.delayed == 0 })
	w.expectReturn()
	for _, d := range w.where((*device).off) {
		d.boot()
	}
	w.expectEverywhere(w.judge.last.state)
	return struck
}
