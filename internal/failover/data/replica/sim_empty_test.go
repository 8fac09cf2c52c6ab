package replica_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestLostFolderOfStoppedServiceDoesNotCount(t *testing.T) {
	for name, empty := range map[string]func(w *world, d *device){
		"missing":      (*world).moveAside,
		"another disk": (*world).mountEmptyDisk,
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

func TestFailedMountLeadsToFailover(t *testing.T) {
	bind := func(w *world, a *device) {
		w.must(os.Mkdir(a.folder+".real", 0o755))
		w.must(unix.Mount(a.folder+".real", a.folder, "", unix.MS_BIND, ""))
	}
	for name, mount := range map[string]func(*world, *device){
		"disk":       (*world).mountEmptyDisk,
		"bind mount": bind,
		"bind mount over files": func(w *world, a *device) {
			w.must(writeAt(a.folder+"/stock", 0, w.text(10)))
			bind(w, a)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, setup{devices: 2}, func(w *world) {
				a := w.devices[0]
				mount(w, a)
				w.provide(a, ledger)
				w.found()
				w.settle()
				w.stopService()
				a.editedAt = time.Now()
				w.must(unix.Unmount(a.folder, unix.MNT_DETACH))
				w.startService()
				w.awaitRun(w.devices[1])
			})
		})
	}
}

func TestProgramMayMakeItsRenamedFolderAnew(t *testing.T) {
	for name, delay := range map[string]time.Duration{"after seconds": 5 * time.Second, "after more than the allowed loss": 5 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, _ *device) {
				run := w.judge.last
				good := run.state
				w.suspend(a)
				w.sleep(3 * time.Second)
				w.moveAside(a)
				a.editedAt = time.Now()
				w.resume(a)
				w.sleep(delay)
				if w.judge.last != run || !a.runs() {
					w.fail("the program was moved")
				}
				if delay > time.Minute {
					w.expectWarning(a, api.WarningDataStuck)
					if w.devices[1].ready() {
						w.fail("the standby counts as current, although it gets no snapshot")
					}
				}
				w.must(os.Mkdir(a.folder, 0o755))
				w.provide(a, map[string]int{"fresh": 10})
				w.meant(a)
				w.settle()
				w.wayTo(good, good.names()...)
				w.expectEverywhere(w.judge.last.state)
			})
		})
	}
}

func TestStartWithoutAMountPointLeadsToFailover(t *testing.T) {
	for name, mount := range map[string]func(*world, *device){
		"disk": (*world).mountEmptyDisk,
		"bind mount": func(w *world, a *device) {
			w.must(os.Mkdir(a.folder+".real", 0o755))
			w.must(unix.Mount(a.folder+".real", a.folder, "", unix.MS_BIND, ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, setup{devices: 2}, func(w *world) {
				a := w.devices[0]
				mount(w, a)
				w.provide(a, ledger)
				w.found()
				w.settle()
				w.suspend(a)
				w.sleep(3 * time.Second)
				w.must(unix.Unmount(a.folder, unix.MNT_DETACH))
				w.must(os.Remove(a.folder))
				a.editedAt = time.Now()
				w.resume(a)
				w.awaitRun(w.devices[1]) // the judge checks the state
			})
		})
	}
}

func TestRenameIsUndoneIfTheHolderEndsWithoutTheFolder(t *testing.T) {
	for name, end := range map[string]func(*device){"power cut": (*device).cutPower, "drain": func(a *device) { a.hinder(drained) }} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				w.suspend(a)
				w.sleep(3 * time.Second)
				w.moveAside(a)
				a.editedAt = time.Now()
				w.resume(a)
				w.sleep(3 * time.Second)
				end(a)
				w.awaitRun(b) // the judge checks the state
			})
		})
	}
}

func TestStartOnEmptyDiskCountsOnlyOnRequest(t *testing.T) {
	stop := func(w *world, a *device) {
		w.suspend(a)
		w.sleep(3 * time.Second)
	}
	start := func(w *world, a *device) {
		w.resume(a)
		w.sleep(3 * time.Second)
	}
	empty := func(w *world, a *device) {
		w.mountEmptyDisk(a)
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

func TestEmptyStartCountsAtAnyPace(t *testing.T) {
	const look = 3 * time.Second
	for name, pauses := range map[string][2]time.Duration{
		"between two captures":      {0, 0},
		"emptied right at the stop": {0, look},
		"emptied just before start": {look, 0},
	} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, _ *device) {
				run := w.judge.last
				wait := func(d time.Duration) {
					if d > 0 { // no time passes without it, and no capture runs
						w.sleep(d)
					}
				}
				w.suspend(a)
				wait(pauses[0])
				w.clear(a)
				w.meant(a)
				wait(pauses[1])
				w.resume(a)
				w.provide(a, ledger) // as a database does, under the same names
				w.meant(a)
				w.settle()
				if w.judge.last != run {
					w.fail("the program was moved")
				}
				w.expectEverywhere(w.judge.last.state)
				w.expectNoWarning()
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

func TestFolderEmptiedBeforeTheMoveCounts(t *testing.T) {
	for name, delay := range haltDelays {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				good := w.judge.last.state
				w.halt(a, delay, func() { w.clear(a) })
				w.awaitRun(b) // the judge checks the state
				w.wayTo(good, good.names()...)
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
		if a.warns(api.WarningDataStuck) || !a.warns(api.WarningDataLost) {
			w.fail("the warnings are %v", a.report.Warnings)
		}
	})
}

func TestFolderEmptiedAfterTheMoveIsReported(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		w.clear(a)
		w.expectWarning(a, api.WarningDataLost)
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

func TestFolderEmptiedOnAnAbsentDeviceIsReported(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		w.stopService()
		a.cutPower()
		w.renew(a)
		w.startService()
		w.awaitRun(b)
		a.boot()
		w.expectWarning(a, api.WarningDataLost)
		w.settle()
		if got := a.report.Warnings; len(got) != 1 || !strings.Contains(got[0].Text, "was emptied") {
			w.fail("the warnings are %v", got)
		}
	})
}
