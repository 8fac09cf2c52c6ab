package replica_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/api"
)

func (a *agent) suspended() bool {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if script := a.afterLook; script != nil {
		a.afterLook = nil
		defer script()
	}
	return a.isSuspended
}

func (a *agent) started() time.Time {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if a.isSuspended || a.isHalted {
		return nextFileTime()
	}
	return a.resumedAt
}

func (a *agent) halted() bool {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	return a.isHalted
}

func (a *agent) emptied(after time.Time) []string {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if a.emptiedAt.IsZero() || a.emptiedAt.Before(after) {
		return nil
	}
	return []string{a.folder}
}

// nextFileTime returns an instant between the times that the kernel has given files so far, and those that it will give.
func nextFileTime() time.Time {
	var now, coarse unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_REALTIME, &now) // both clocks exist
	for coarse.Nano() <= now.Nano() {
		_ = unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse)
	}
	return time.Unix(coarse.Unix())
}

func (w *world) suspend(d *device) {
	w.note("%s: SUSPEND", d)
	d.isSuspended = true
}

func (w *world) resume(d *device) {
	w.note("%s: RESUME", d)
	d.isSuspended = false
	d.resumedAt = nextFileTime()
}

// meant makes the folder of the last holder the state that the service must go on with, and returns it.
func (w *world) meant(d *device) *state {
	w.must(os.Chtimes(d.folder, time.Time{}, time.Now())) // the kernel has used the real clock
	s := w.provide(d, nil)
	w.judge.record(s)
	return s
}

func (w *world) moveAside(d *device) { w.must(os.Rename(d.folder, d.folder+".bak")) }

func (w *world) clear(d *device) {
	for name := range ledger {
		w.must(os.Remove(filepath.Join(d.folder, name)))
	}
	d.editedAt = time.Now()
	d.emptiedAt = time.Now()
}

func (w *world) expectNoWarning() {
	w.t.Helper()
	for _, d := range w.devices {
		if len(d.warned) > 0 {
			w.fail("%s has warned: %v", d, d.warned)
		}
	}
}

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

func TestEmptyFolderOfStoppedServiceDoesNotCount(t *testing.T) {
	for name, empty := range map[string]func(w *world, d *device){
		"emptied": (*world).clear,
		"missing": (*world).moveAside,
		"new": func(w *world, d *device) {
			w.moveAside(d)
			w.must(os.Mkdir(d.folder, 0o755))
		},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				w.stopService()
				a.editedAt = time.Now()
				empty(w, a)
				w.startService()
				w.awaitRun(b) // the judge checks the state
			})
		})
	}
}

func TestEndOfBindMountDoesNotCount(t *testing.T) {
	t.Parallel()
	simulate(t, setup{devices: 2}, func(w *world) {
		a := w.devices[0]
		w.must(errors.Join(writeAt(a.folder+"/stock", 0, w.text(10)), os.Mkdir(a.folder+".real", 0o755)))
		w.must(unix.Mount(a.folder+".real", a.folder, "", unix.MS_BIND, ""))
		w.provide(a, ledger)
		w.found()
		w.settle()
		w.stopService()
		a.editedAt = time.Now()
		w.must(unix.Unmount(a.folder, unix.MNT_DETACH))
		w.startService()
		w.awaitRun(w.devices[1])
	})
}

func TestStandbysKeepTheirCopyDuringSuspension(t *testing.T) {
	for name, end := range map[string]func(w *world, a *device){
		"power cut": func(_ *world, a *device) { a.cutPower() },
		"start on nothing": func(w *world, a *device) {
			w.resume(a)
			w.provide(a, map[string]int{"fresh": 10})
			w.meant(a)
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
				w.judge.last.state = good // an empty folder is no data, so the next start must be on exactly this
				clear(w.judge.last.replaced)
				b.hinder(able)
				w.awaitRun(b)
			})
		})
	}
}

func TestEmptyStartCountsOnlyOnRequest(t *testing.T) {
	stop := func(w *world, a *device) {
		w.suspend(a)
		w.sleep(3 * time.Second)
	}
	start := func(w *world, a *device) {
		w.resume(a)
		w.sleep(3 * time.Second)
	}
	empty := func(w *world, a *device) {
		w.must(errors.Join(os.RemoveAll(a.folder), os.Mkdir(a.folder, 0o755)))
		w.meant(a)
		w.sleep(3 * time.Second)
	}
	use := func(w *world, a *device) { w.must(w.use(a, false, nil, nil)) }
	force := func(w *world, a *device) { w.must(w.use(a, true, nil, nil)) }
	type steps []func(*world, *device)
	for name, c := range map[string]struct {
		steps  steps
		counts bool
	}{
		"before emptying":        {steps{stop, force, empty}, true},
		"after emptying":         {steps{stop, empty, force}, true},
		"without force":          {steps{stop, empty, use}, false},
		"while the program runs": {steps{force, stop, empty}, false},
		"in an earlier stop":     {steps{stop, force, start, stop, empty}, false},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				for _, step := range c.steps {
					step(w, a)
				}
				a.editedAt = time.Now()
				b.hinder(noAddress)
				w.resume(a)
				w.provide(a, map[string]int{"fresh": 10})
				w.meant(a)
				if c.counts {
					b.hinder(able)
					w.settle()
					w.wayTo(good, good.names()...)
					w.expectEverywhere(w.judge.last.state)
					w.expectNoWarning()
					return
				}
				w.await("the program has ended", func() bool { return !a.runs() })
				w.judge.last.state = good
				clear(w.judge.last.replaced)
				b.hinder(able)
				w.awaitRun(b)
			})
		})
	}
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

// expectUndone checks that the program leaves a for b, and starts there on exactly this state.
func (w *world) expectUndone(a, b *device, good *state) {
	w.t.Helper()
	a.editedAt = time.Now()
	w.await("the program has ended", func() bool { return !a.runs() })
	a.isHalted = false
	w.judge.last.state = good
	clear(w.judge.last.replaced)
	b.hinder(able)
	w.awaitRun(b)
}

func TestEmptyStartDoesNotCountAtAnyPace(t *testing.T) {
	const look = 3 * time.Second
	for name, pauses := range map[string][2]time.Duration{
		"between two captures":      {0, 0},
		"emptied right at the stop": {0, look},
		"emptied just before start": {look, 0},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				wait := func(d time.Duration) {
					if d > 0 { // no time passes without it, and no capture runs
						w.sleep(d)
					}
				}
				b.hinder(noAddress)
				w.suspend(a)
				wait(pauses[0])
				w.clear(a)
				w.meant(a)
				wait(pauses[1])
				w.resume(a)
				w.provide(a, ledger) // as a database does, under the same names
				w.meant(a)
				w.expectUndone(a, b, good)
				w.expectWarning(a, api.WarningDataLost)
			})
		})
	}
}

func TestProgramMayLoseAllOfItsFiles(t *testing.T) {
	for name, story := range map[string]func(w *world, a *device){
		"it empties the folder": func(w *world, _ *device) { w.edit("remove", "queue", os.Remove) },
		"it empties the folder before a move": func(w *world, _ *device) {
			w.edit("remove", "queue", os.Remove)
			w.must(w.move(w.devices[1]))
			w.awaitRun(w.devices[1])
		},
		"it empties the folder at a restart": func(w *world, a *device) {
			w.suspend(a)
			w.sleep(time.Minute)
			w.resume(a)
			w.edit("remove", "queue", os.Remove)
		},
		"it replaces its only file after a restart": func(w *world, a *device) {
			w.suspend(a)
			w.sleep(time.Minute)
			w.resume(a)
			w.edit("replace", "queue", func(abs string) error {
				return errors.Join(writeAt(abs+".new", 0, w.text(20)), os.Rename(abs+".new", abs))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, map[string]int{"queue": 10}, func(w *world, a, _ *device) {
				story(w, a)
				w.settle()
				w.expectEverywhere(w.judge.last.state)
				w.expectNoWarning()
			})
		})
	}
}

// halt is `systemctl stop` without --on-stop wait, and a change that follows it before the service moves.
func (w *world) halt(d *device, delay time.Duration, change func()) {
	w.note("%s: HALT", d)
	d.isHalted = true
	change()
	w.meant(d)
	if delay > 0 {
		w.sleep(delay)
	}
	d.hinder(drained)
}

var haltDelays = map[string]time.Duration{"only the last capture sees it": 0, "a capture comes first": 1500 * time.Millisecond}

func TestFolderEmptiedBeforeTheMoveDoesNotCount(t *testing.T) {
	for name, delay := range haltDelays {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				b.hinder(noAddress)
				w.halt(a, delay, func() { w.clear(a) })
				w.expectUndone(a, b, good)
			})
		})
	}
}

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

func TestMissingFolderIsNamedWithItsCommand(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		w.must(os.RemoveAll(a.folder))
		a.editedAt = time.Now()
		w.expectWarning(a, api.WarningDataStuck)
		if got := a.report.Warnings; len(got) != 1 || got[0].Next != "mkdir "+a.folder {
			w.fail("the warnings are %v", got)
		}
		w.must(os.Mkdir(a.folder, 0o755))
		a.editedAt = time.Now()
		w.await("a is ready", a.ready)
		w.settle()
		if len(a.report.Warnings) > 0 {
			w.fail("the warnings are %v", a.report.Warnings)
		}
	})
}

func TestLaterEditIsNotTakenForAnEmptiedFolder(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		b.hinder(noAddress)
		w.halt(a, 0, func() { w.clear(a) })
		w.expectUndone(a, b, good)
		a.hinder(able)
		w.settle()
		w.editByHand(a, "notes")
		w.expectWarning(a, api.WarningDataEdited)
		if lost := a.report.Warnings[0]; !strings.Contains(lost.Text, "was emptied") || !strings.HasSuffix(lost.Text, a.folder) || lost.Next != "" {
			w.fail("the warnings are %v", a.report.Warnings)
		}
		w.sleep(time.Hour)
		if a.warns(api.WarningDataLost) {
			w.fail("the warnings are %v", a.report.Warnings)
		}
	})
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

func TestFolderThatTheProgramHasEmptiedStaysItsData(t *testing.T) {
	for name, idle := range map[string]time.Duration{"seconds ago": 3 * time.Second, "long ago": time.Hour} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, map[string]int{"queue": 10}, func(w *world, a, _ *device) {
				run := w.judge.last
				w.edit("remove", "queue", os.Remove)
				w.sleep(idle)
				w.suspend(a)
				w.sleep(5 * time.Second)
				w.resume(a)
				w.settle()
				if w.judge.last != run || !a.runs() {
					w.fail("the program was moved")
				}
				w.expectNoWarning()
			})
		})
	}
}
