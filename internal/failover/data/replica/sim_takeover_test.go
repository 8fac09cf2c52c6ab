package replica_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// appendLines is a program that appends two lines a second.
func (w *world) appendLines(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); w.sleep(500 * time.Millisecond) {
		w.write("log", w.judge.last.state.entries["log"].size, 10)
	}
}

// expectStart waits for the run after last, which must begin on a state.
func (w *world) expectStart(last *run, want *state) {
	w.t.Helper()
	w.await("the program starts again", func() bool { return w.judge.last != last })
	if wrong := exactly(want)(w.judge.last.state); wrong != "" {
		w.fail("the program has started on %s, where %s", w.judge.last.device, wrong)
	}
}

var logBook = map[string]int{"log": 10, "notes": 500}

// The standby that was away is still current, and is preferred.
func TestNewestStandbyTakesOver(t *testing.T) {
	for name, away := range map[string]struct{ leave, come func(*world, *device) }{
		"power": {func(_ *world, d *device) { d.cutPower() }, func(_ *world, d *device) { d.boot() }},
		"cable": {(*world).isolate, (*world).reconnect},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{allowedLoss: time.Minute}, logBook, func(w *world, a, b *device) {
				w.prefer(b)
				away.leave(w, b)
				w.appendLines(12 * time.Second)
				w.sleep(3 * time.Second)
				last := w.judge.last
				a.cutPower()
				away.come(w, b)
				w.expectStart(last, last.state)
				w.await("the preferred device gets the program by a planned move", b.runs)
			})
		})
	}
}

// cutHouse cuts all devices when only the holder has the program's last write, and has flushed it.
func (w *world) cutHouse() (last *run) {
	w.appendLines(3 * time.Second)
	w.write("notes", 0, 100)
	w.must(w.judge.running().card.flush())
	w.loseQuorum()
	for _, d := range w.devices {
		d.cutPower()
	}
	w.sleep(time.Minute)
	return w.judge.last
}

// The cluster forms over link-local addresses long before the router gives out those that the service needs.
func TestLastHolderGoesFirstAfterLateRouter(t *testing.T) {
	for _, without := range []time.Duration{25 * time.Second, 10 * time.Minute} {
		t.Run(without.String(), func(t *testing.T) {
			scene(t, setup{ext4: true}, logBook, func(w *world, _, _ *device) {
				last := w.cutHouse()
				for _, d := range w.devices {
					d.hinder(noAddress)
					d.boot()
				}
				w.elect()
				w.sleep(without)
				for _, d := range slices.Backward(w.devices) {
					d.hinder(able)
					w.sleep(10 * time.Second)
				}
				w.expectStart(last, last.state)
			})
		})
	}
}

func TestLastHolderGoesFirstAfterSlowBoot(t *testing.T) {
	scene(t, setup{ext4: true}, logBook, func(w *world, a, b *device) {
		w.prefer(b)
		last := w.cutHouse()
		a.bootSlowly(20 * time.Second)
		b.boot()
		w.devices[2].boot()
		w.elect()
		w.expectStart(last, last.state)
	})
}

func TestStandbysWaitForTheBootOfTheLastHolder(t *testing.T) {
	scene(t, setup{ext4: true}, logBook, func(w *world, a, b *device) {
		last := w.cutHouse()
		b.boot()
		w.devices[2].boot()
		w.elect()
		w.sleep(bootsWithin - 10*time.Second)
		a.bootSlowly(20 * time.Second)
		w.expectStart(last, last.state)
	})
}

func TestLastHolderWaitsForNoBoot(t *testing.T) {
	scene(t, setup{}, logBook, func(w *world, a, _ *device) {
		w.stopService()
		w.sleep(ttl)
		for _, d := range w.devices {
			d.cutPower()
		}
		w.sleep(time.Minute)
		a.boot()
		w.startService()
		if !w.within(2*ttl, a.runs) {
			w.fail("the program does not run")
		}
	})
}

// A device that boots has much else to do, so its answer may take longer than a failover would wait.
func TestLastHolderGoesFirstWhileItsBootKeepsItBusy(t *testing.T) {
	scene(t, setup{ext4: true}, logBook, func(w *world, a, b *device) {
		last := w.cutHouse()
		a.bootSlowly(20 * time.Second)
		a.agent.busyUntil = time.Now().Add(15 * time.Second)
		b.boot()
		w.devices[2].boot()
		w.elect()
		w.expectStart(last, last.state)
	})
}

// The service must not stay down for a device with newer data that cannot run it.
func TestWaitForNewerDataEnds(t *testing.T) {
	const never = 24 * time.Hour
	for _, c := range []struct {
		name  string
		limit time.Duration
		state func(*device)
	}{
		{"dead", bootsWithin + 2*ttl, func(*device) {}},
		{"drained", 2 * ttl, func(d *device) { d.hinder(drained); d.boot() }},
		{"no address", time.Minute, func(d *device) { d.hinder(noAddress); d.boot() }},
		{"no wrapper", time.Minute, func(d *device) { d.bootSlowly(never) }},
		{"no answer", time.Minute, func(d *device) { d.bootSlowly(never); d.agent.busyUntil = time.Now().Add(never) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			scene(t, setup{devices: 2}, logBook, func(w *world, a, b *device) {
				w.cutHouse()
				c.state(a)
				b.boot()
				w.elect()
				if !w.within(c.limit, b.runs) {
					w.fail("after %v, the program does not run", c.limit)
				}
			})
		})
	}
}

// The wrapper of `edgeraft lock` may end while its agent lives on. That device gives no answer either.
func TestEndedWrapperAddsNoWait(t *testing.T) {
	scene(t, setup{}, logBook, func(w *world, a, b *device) {
		c := w.devices[2]
		w.cutHouse()
		a.hinder(drained) // or the takeover would wait for its boot
		c.boot()
		w.sleep(time.Second)
		c.agent.shutDown()
		w.await("the wrapper has ended", func() bool { return c.agent.closed })
		b.boot()
		w.elect()
		if !w.within(2*ttl, b.runs) {
			w.fail("the program does not run")
		}
	})
}

// A device that waits for the router must learn that the takeover waits for it.
func TestDeviceKnowsThatATakeoverHasAsked(t *testing.T) {
	scene(t, setup{devices: 2}, logBook, func(w *world, a, b *device) {
		w.cutHouse()
		a.hinder(noAddress)
		b.hinder(noAddress)
		a.boot()
		b.boot()
		w.elect()
		w.sleep(2 * ttl)
		if a.agent.replica.Asked() {
			w.fail("%s was asked without a takeover", a)
		}
		b.hinder(able)
		w.await("the last holder is asked", a.agent.replica.Asked)
		a.hinder(able)
		w.awaitRun(a)
	})
}

func TestNewerDataThatTurnsUpIsNamed(t *testing.T) {
	scene(t, setup{allowedLoss: time.Minute}, logBook, func(w *world, a, b *device) {
		c := w.devices[2]
		b.cutPower()
		w.appendLines(12 * time.Second)
		w.sleep(3 * time.Second)
		newer := w.judge.last.state
		a.cutPower()
		c.cutPower()
		w.sleep(silence)
		b.boot()
		w.sleep(bootsWithin)
		w.awaitRun(b)
		c.boot()
		w.settle()
		w.expectWarning(c, api.WarningDataLost)
		w.must(w.restore(w.wayTo(newer, newer.names()...), nil))
	})
}

func TestLookAtStandbyDoesNoHarm(t *testing.T) {
	for _, after := range []time.Duration{0, noticeWithin} {
		t.Run(fmt.Sprint("quorum after ", after), func(t *testing.T) {
			scene(t, setup{devices: 2}, logBook, func(w *world, a, b *device) {
				w.appendLines(30 * time.Second)
				w.sleep(3 * time.Second)
				last := w.judge.last
				a.cutPower()
				w.loseQuorum()
				w.lookAt(b, "log")
				w.sleep(after)
				w.elect()
				w.expectStart(last, last.state)
			})
		})
	}
}

// The traces of the first look are in the folder when the program starts on it.
func TestSecondLookDoesNoHarm(t *testing.T) {
	scene(t, setup{devices: 2}, logBook, func(w *world, a, b *device) {
		w.lookAt(b, "notes")
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		w.must(w.move(a))
		w.awaitRun(a)
		w.appendLines(3 * time.Second)
		w.settle()
		last := w.judge.last
		a.cutPower()
		w.lookAt(b, "notes")
		w.expectStart(last, last.state)
	})
}

// The standbys get their signal first, and the holder does not return.
func TestStandbysTakeLastVersionAtShutdown(t *testing.T) {
	scene(t, setup{ext4: true}, logBook, func(w *world, a, b *device) {
		for _, d := range slices.Backward(w.devices) {
			w.write("notes", 0, 100)
			d.agent.shutDown()
			w.sleep(time.Second)
		}
		last := w.judge.last
		w.awaitShutdown()
		b.boot()
		w.sleep(bootsWithin)
		w.expectStart(last, last.state)
	})
}

// The journal has versions of the log, which no other device can supply.
func TestEditOnStandbyCostsNoVersion(t *testing.T) {
	for name, meddle := range map[string]func(*world, *device){
		"touch of the log":              func(w *world, d *device) { w.touch(d, "log") },
		"edit of another file":          func(w *world, d *device) { w.editByHand(d, "notes") },
		"new file":                      func(w *world, d *device) { w.editByHand(d, "memo") },
		"edit of a file of the journal": func(w *world, d *device) { w.editByHand(d, "index") },
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, map[string]int{"log": 10, "index": 100, "notes": 500}, func(w *world, a, b *device) {
				w.write("index", 0, 100)
				w.appendLines(10 * time.Second)
				w.sleep(3 * time.Second)
				confirmed := w.judge.last.state
				a.cutPower()
				meddle(w, b)
				w.sleep(noticeWithin)
				w.expectConfirmed(b, confirmed)
			})
		})
	}
}

// The agent of a standby may answer a new holder, and the cable be pulled before its wrapper does.
func TestStandbyThatDiesDuringTheQuestionAddsNoWait(t *testing.T) {
	for n := 1; n <= 4; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			scene(t, setup{}, logBook, func(w *world, a, b *device) {
				c := w.devices[2]
				c.hinder(drained)
				last := w.judge.last
				a.cutPower()
				for b.taking.IsZero() {
					w.sleep(time.Millisecond)
				}
				w.awaitMessages(c, n, time.Second)
				w.isolate(c)
				w.expectStart(last, last.state)
			})
		})
	}
}
