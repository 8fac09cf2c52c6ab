package replica_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// habits are what people do to the folder of a stopped program. wait is each pause between two commands.
var habits = map[string]func(w *world, d *device, wait func()){
	"edit": func(w *world, d *device, _ func()) { w.provide(d, map[string]int{"notes": 500}) },
	"mv and cp": func(w *world, d *device, wait func()) {
		w.moveAside(d)
		wait()
		w.must(os.Mkdir(d.folder, 0o755))
		wait()
		w.provide(d, map[string]int{"ledger": 3 * block})
		wait()
		w.provide(d, map[string]int{"old/letter": 70})
	},
	"rm": func(w *world, d *device, wait func()) {
		w.clear(d)
		wait()
	},
	"rm -r and mkdir": func(w *world, d *device, wait func()) {
		w.renew(d)
		wait()
	},
	"rm and tar": func(w *world, d *device, wait func()) {
		w.clear(d)
		wait()
		w.provide(d, map[string]int{"ledger": 3 * block})
	},
}

var paces = map[string]time.Duration{"script": 0, "person": 2 * time.Minute}

func forEachHabit(t *testing.T, story func(w *world, a, b *device, change func())) {
	for name, habit := range habits {
		for pace, delay := range paces {
			t.Run(name+"/"+pace, func(t *testing.T) {
				scene(t, setup{}, ledger, func(w *world, a, b *device) {
					w.write("ledger", 0, 100) // the standbys have this only in their journals
					w.settle()
					before := w.judge.last.state
					story(w, a, b, func() {
						wait := func() {
							w.sleep(delay)
							a.editedAt = time.Now()
						}
						wait()
						habit(w, a, wait)
						w.meant(a)
					})
					w.settle()
					w.write("later", 0, 100)
					w.settle()
					w.wayTo(before, "notes")
					if delay > 0 { // a shorter stop may fall between two versions
						w.wayTo(before, before.names()...)
					}
					w.expectEverywhere(w.judge.last.state)
					for _, d := range w.devices {
						if len(d.report.Warnings) > 0 {
							w.fail("%s warns: %v", d, d.report.Warnings)
						}
					}
				})
			})
		}
	}
}

func TestChangeOfStoppedServiceCounts(t *testing.T) {
	forEachHabit(t, func(w *world, a, _ *device, change func()) {
		w.stopService()
		a.hinder(noAddress) // so a standby gets the lock first
		change()
		w.startService()
		w.sleep(5 * time.Second)
		a.hinder(able)
		w.awaitRun(a)
	})
}

func TestChangeOfStoppedServiceOutlastsReboot(t *testing.T) {
	forEachHabit(t, func(w *world, a, _ *device, change func()) {
		w.stopService()
		change()
		a.cutPower()
		a.bootSlowly(5 * time.Second)
		w.startService()
		w.awaitRun(a)
	})
}

func TestChangeOfSuspendedProgramCounts(t *testing.T) {
	forEachHabit(t, func(w *world, a, b *device, change func()) {
		run := w.judge.last
		w.suspend(a)
		change()
		if !b.ready() {
			w.fail("b is no longer ready")
		}
		w.resume(a)
		w.settle()
		if w.judge.last != run {
			w.fail("the program was restarted")
		}
		w.expectNoWarning()
	})
}

func TestChangeOfSuspendedProgramOutlastsStop(t *testing.T) {
	forEachHabit(t, func(w *world, a, _ *device, change func()) {
		w.suspend(a)
		change()
		w.stopService()
		w.resume(a)
		w.startService()
	})
}

func TestStandbysKeepTheirCopyDuringSuspension(t *testing.T) {
	for name, end := range map[string]func(w *world, a *device){
		"power cut": func(_ *world, a *device) { a.cutPower() },
		"power cut after a restart of the wrapper": func(w *world, a *device) {
			a.restarts = true
			a.hinder(noAddress)
			w.await("the lock is free", func() bool { return w.set("").Holder == "" })
			a.cutPower()
		},
		"start on another disk": func(w *world, a *device) {
			w.mountEmptyDisk(a)
			w.resume(a)
		},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				w.suspend(a)
				w.sleep(3 * time.Second)
				w.clear(a)
				w.meant(a)
				w.sleep(2 * time.Minute)
				a.editedAt = time.Now()
				b.hinder(noAddress)
				end(w, a)
				w.await("the program has ended", func() bool { return !a.runs() })
				w.judge.last.state = good // the next start must be on exactly this
				clear(w.judge.last.replaced)
				b.hinder(able)
				w.awaitRun(b)
			})
		})
	}
}

// A script needs less than the time between two captures.
func TestRestartRightAfterStopSendsNothing(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		w.suspend(a)
		w.clear(a)
		w.meant(a)
		a.editedAt = time.Now()
		a.restarts = true
		b.hinder(noAddress)
		a.hinder(noAddress)
		w.await("the lock is free", func() bool { return w.set("").Holder == "" })
		a.cutPower()
		w.judge.last.state = good // the next start must be on exactly this
		clear(w.judge.last.replaced)
		b.hinder(able)
		w.awaitRun(b)
	})
}

func TestHalfDoneChangeReachesNoStandby(t *testing.T) {
	for name, schedule := range map[string]func(a *device, script func()){
		"between two captures": func(_ *device, script func()) { script() },
		"during a capture":     func(a *device, script func()) { a.afterLook = script },
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				var removal error
				schedule(a, func() {
					w.suspend(a)
					removal = os.Remove(filepath.Join(a.folder, "ledger"))
				})
				w.sleep(2 * time.Minute)
				w.must(removal)
				if !a.isSuspended || !b.ready() {
					w.fail("a has not stopped, or b is no longer ready")
				}
				w.meant(a)
				a.editedAt = time.Now()
				b.hinder(noAddress)
				a.cutPower()
				w.judge.last.state = good // the next start must be on exactly this
				clear(w.judge.last.replaced)
				b.hinder(able)
				w.awaitRun(b)
			})
		})
	}
}

func TestExportOfSuspendedProgramHasItsLastWrites(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, _ *device) {
		w.write("ledger", 0, 100)
		w.suspend(a)
		w.sleep(time.Minute)
		exported, err := readArchive(w.export())
		w.must(err)
		if got, want := exported.entries["ledger"], w.judge.last.state.entries["ledger"]; got != want {
			w.fail("the export has %v instead of %v", got, want)
		}
		w.resume(a)
	})
}

var haltDelays = map[string]time.Duration{"only the last capture sees it": 0, "a capture comes first": 1500 * time.Millisecond}

func TestChangeBeforeTheMoveLeavesRestorePoint(t *testing.T) {
	for name, delay := range haltDelays {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				w.write("ledger", 0, 100) // the standby has this only in its journal
				w.settle()
				before := w.judge.last.state
				w.halt(a, delay, func() { w.provide(a, map[string]int{"ledger": 3 * block}) })
				w.awaitRun(b)
				a.isHalted = false
				a.hinder(able)
				w.settle()
				w.wayTo(before, before.names()...)
			})
		})
	}
}

func TestReplacedEditIsNamedUntilItIsSettled(t *testing.T) {
	warning := func(d *device) bool { return d.warns(api.WarningDataEdited) }
	for name, settle := range map[string]func(w *world, y *way){
		"restore": func(w *world, y *way) { w.must(w.restore(y, nil)) },
		"drop":    (*world).drop,
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				w.must(w.move(b))
				w.awaitRun(b)
				w.write("ledger", 0, 100)
				w.settle()
				w.editByHand(a, "notes")
				w.expectWarning(a, api.WarningDataEdited)
				w.settle()
				w.write("ledger", block, 100)
				newest := w.judge.last.state.entries["ledger"]
				w.settle()
				ways := w.look()
				i := slices.IndexFunc(ways, func(y *way) bool { return y.Edit == filepath.Join(a.folder, "notes") })
				if i < 0 {
					w.fail("no saved state names the edit")
				}
				settle(w, ways[i])
				w.settle()
				if warning(a) || w.judge.last.state.entries["ledger"] != newest {
					w.fail("the warnings are %v, and the newer data is %v", a.report.Warnings, w.judge.last.state.entries["ledger"])
				}
			})
		})
	}
}

func TestTouchIsNoEdit(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.touch(b, "notes")
		w.write("ledger", 0, 100)
		w.sleep(time.Minute)
		w.expectEverywhere(w.judge.last.state)
		w.expectNoWarning()
	})
}

func TestRestoreIsSettledOnceNoOlderCopyCanTakeOver(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, a, b *device) {
		w.suspend(a)
		w.sleep(2 * time.Second)
		w.isolate(b)
		w.provide(a, map[string]int{"restored": 500})
		w.meant(a)
		began := time.Now()
		settled := func() bool { return a.agent.replica.Settled(began) }
		if w.within(2*time.Second, settled) {
			w.fail("it is settled before the start")
		}
		w.resume(a)
		if w.within(2*time.Second, settled) {
			w.fail("it is settled while a current standby lacks the restore")
		}
		w.reconnect(b)
		w.await("the restore is settled", settled)
		w.settle()
		w.expectEverywhere(w.judge.last.state)
	})
}
