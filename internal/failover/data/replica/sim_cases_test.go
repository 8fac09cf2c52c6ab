package replica_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

// scene runs a story in which the program runs on a with these files, and all standbys have them.
func scene(t *testing.T, s setup, files map[string]int, story func(w *world, a, b *device)) {
	if s.ext4 {
		needExt4(t)
	}
	t.Parallel()
	simulate(t, s, func(w *world) {
		w.provide(w.devices[0], files)
		w.found()
		w.settle()
		story(w, w.devices[0], w.devices[min(1, len(w.devices)-1)])
	})
}

// wayTo returns the newest saved state that has some files as they are in want.
func (w *world) wayTo(want *state, names ...string) *way {
	w.t.Helper()
	for _, y := range slices.Backward(w.look()) {
		differs := func(name string) bool {
			return y.state.entries[name] != want.entries[name] || y.state.damage[name] != nil
		}
		if y.state != nil && y.Lacks == "" && !slices.ContainsFunc(names, differs) {
			return y
		}
	}
	w.fail("no saved state has %q as in %s", names, want.key)
	return nil
}

func (w *world) expectWarning(d *device, code string) {
	w.t.Helper()
	if !w.warnsSince(d, code, w.began) {
		w.fail("%s has not reported %s", d, code)
	}
}

// expectEverywhere runs the program on each device in turn, which must have a state without damage.
func (w *world) expectEverywhere(want *state) {
	w.t.Helper()
	for _, d := range w.devices {
		if w.settle(); !d.runs() {
			w.must(w.move(d))
			w.awaitRun(d)
		}
		if s := w.judge.last.state; s.key != want.key || len(s.damage) > 0 {
			w.fail("%s has the damage %v, and these differences: %q", d, s.damage, s.differences(want))
		}
	}
}

func TestWayBackOutlastsCrashLoop(t *testing.T) {
	scene(t, setup{}, map[string]int{flows: 300, "settings": 100}, func(w *world, _, _ *device) {
		w.write(flows, 300, 50)
		good := w.judge.last.state
		w.sleep(3 * time.Second)
		w.empty(flows)
		w.sleep(3 * time.Minute)
		w.must(w.restore(w.wayTo(good, flows), nil))
		w.expectEverywhere(good)
	})
}

func TestRestoreOfLargeDeletion(t *testing.T) {
	const photo = 1 << 20
	files := map[string]int{"index": 100}
	for i := range 8 {
		files[fmt.Sprint("photos/", i)] = photo
	}
	scene(t, setup{devices: 2}, files, func(w *world, _, b *device) {
		good := w.judge.last.state
		// The photos fit three times, but not into a fifth of the room.
		w.must(b.card.leave(reserve+24*photo, cardInodes))
		w.edit("remove", "photos", os.RemoveAll)
		w.sleep(3 * time.Second)
		w.must(w.restore(w.wayTo(good, good.names()...), nil))
		w.expectEverywhere(good)
	})
}

func TestPointOfHolderOutlastsLargeRewrite(t *testing.T) {
	const size = 6 << 20
	scene(t, setup{devices: 2}, map[string]int{flows: 300, "db": size}, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.edit("remove", flows, os.Remove)
		w.settle()
		w.wayTo(good, good.names()...)
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		w.write("db", 0, size)
		w.sleep(time.Minute)
		w.must(w.restore(w.wayTo(good, good.names()...), nil))
		w.expectEverywhere(good)
	})
}

var ledger = map[string]int{"ledger": 20 * block, "notes": 500}

func TestMoveToDamagedCard(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.flipData(b, "ledger", 10*block)
		w.must(w.move(b))
		w.expectWarning(b, api.WarningDataDamaged)
		w.expectEverywhere(good)
	})
}

func TestDamagedCardStartsFirst(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		w.stopService()
		for _, d := range w.devices {
			d.cutPower()
		}
		w.flipData(b, "ledger", 10*block)
		w.startService()
		b.boot()
		w.sleep(noticeWithin)
		a.boot()
		w.devices[2].boot()
		w.expectWarning(b, api.WarningDataDamaged)
		w.expectEverywhere(good)
	})
}

// The file is larger than the holder's cache, which would otherwise supply the good block.
func TestDamageUnderRunningProgram(t *testing.T) {
	scene(t, setup{}, map[string]int{"ledger": 5 << 20}, func(w *world, a, _ *device) {
		good := w.judge.last.state
		c := w.devices[2]
		c.cutPower()
		w.must(errors.Join(os.RemoveAll(c.private), os.Remove(filepath.Join(c.folder, "ledger"))))
		c.confirmed = takeover.Copy{}
		w.flipData(a, "ledger", 10*block)
		c.boot() // its first copy makes the holder read the block
		w.expectWarning(a, api.WarningDataDamaged)
		w.sleep(noticeWithin)
		w.expectEverywhere(good)
	})
}

func TestDamagedJournalIsNotCurrent(t *testing.T) {
	scene(t, setup{devices: 2}, map[string]int{"log": 10}, func(w *world, a, b *device) {
		for line := 1; line <= 25; line++ {
			w.write("log", 10*line, 10)
			w.sleep(time.Second)
		}
		w.flip(b, filepath.Join(b.private, "journal"), block, 1)
		a.cutPower()
		w.sleep(time.Minute)
		if b.runs() || b.ready() {
			w.fail("b has lost confirmed versions, and is still current")
		}
		w.expectWarning(b, api.WarningDataDamaged)
		good := w.judge.last.state
		a.boot()
		w.expectEverywhere(good)
	})
}

func TestExportThatMeetsDamageLeadsToRepair(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: block}, ledger, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.empty("notes")
		w.settle()
		y := w.wayTo(good, good.names()...)
		w.flipData(b, "ledger", 10*block)
		w.examine(y)
		w.expectWarning(b, api.WarningDataDamaged)
		w.settle()
		w.must(w.restore(w.wayTo(good, good.names()...), nil))
		w.expectEverywhere(good)
	})
}

func TestRestoreDoesNotSpreadDamage(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.empty("notes")
		w.settle()
		y := w.wayTo(good, good.names()...)
		w.flipData(b, "ledger", 10*block)
		if w.restore(y, nil) == nil {
			w.fail("the restore has started the program on a damaged file")
		}
		w.expectWarning(b, api.WarningDataDamaged)
		w.settle()
		w.must(w.restore(w.wayTo(good, good.names()...), nil))
		w.expectEverywhere(good)
	})
}

// The last commit of a file is where damage looks like a write that a power cut has torn.
func TestDamagedHashesEndNoPointSilently(t *testing.T) {
	for _, role := range []string{"standby", "holder"} {
		t.Run(role, func(t *testing.T) {
			scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
				for _, name := range []string{"notes", "ledger"} {
					w.write(w.newName("f"), 0, 100)
					w.settle()
					w.empty(name)
					w.settle()
				}
				w.stopService()
				if role == "holder" {
					w.prefer(b)
				} else {
					w.prefer(a)
				}
				w.startService()
				w.settle()
				w.prefer(nil)
				w.look()
				b.cutPower()
				hashes := filepath.Join(b.private, "hashes")
				info, err := os.Stat(hashes)
				w.must(err)
				w.flip(b, hashes, int(info.Size())-block, 1)
				w.awaitRun(a)
				w.write("later", 0, 100)
				b.boot()
				w.expectEverywhere(w.judge.last.state)
				b.cutPower()
				b.boot()
				w.settle()
				for _, y := range w.look() {
					w.examine(y)
				}
			})
		})
	}
}

func TestFilesLostByFsckAreKept(t *testing.T) {
	scene(t, setup{devices: 2}, map[string]int{"removed": 5000, "emptied": 5000, "other": 100}, func(w *world, a, b *device) {
		good := w.judge.last.state
		b.cutPower()
		a.cutPower()
		w.must(errors.Join(os.Remove(filepath.Join(a.folder, "removed")), os.Truncate(filepath.Join(a.folder, "emptied"), 0)))
		a.flipped = true
		w.judge.last.state = w.provide(a, nil) // the program itself may have done that in its last instant
		a.boot()
		w.awaitRun(a)
		b.boot()
		w.settle()
		w.await("b has a warning", func() bool { return len(b.report.Warnings) > 0 })
		for _, d := range []*device{b, a} {
			w.must(w.move(d))
			w.awaitRun(d)
			w.settle()
		}
		if y := w.wayTo(good, "removed", "emptied"); !y.Kept {
			w.fail("%v will expire", y)
		}
	})
}

func TestStandbyWithoutInodesIsNotReady(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		w.squeeze(b, cardBytes, 200)
		w.edit("fill", "many", func(abs string) error {
			err := os.Mkdir(abs, 0o755)
			for i := range 250 {
				err = errors.Join(err, writeAt(fmt.Sprint(abs, "/", i), 0, w.text(1)))
			}
			return err
		})
		w.sleep(2 * noticeWithin)
		if b.ready() {
			w.fail("b is shown as ready, but has no inodes for the files")
		}
		w.expectWarning(b, api.WarningDataStuck)
		a.cutPower()
		w.must(w.use(b, false, exactly(good), nil))
		w.awaitRun(b)
	})
}

func TestStandbyThatWasOffIsNotCurrent(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		b.cutPower()
		w.work(2 * (maxLoss + ttl))
		good := w.judge.last.state
		a.cutPower()
		b.boot()
		w.sleep(bootsWithin + time.Minute) // the judge would refuse a start on b
		a.boot()
		w.expectEverywhere(good)
	})
}

func TestFailoversDoNotUseUpCard(t *testing.T) {
	const size = 12 << 20
	scene(t, setup{devices: 2}, map[string]int{"db": size}, func(w *world, a, b *device) {
		for i := range 4 {
			w.write("db", i*block, 100) // only a has this
			a.cutPower()
			w.awaitRun(b)
			w.write("db", size/2+i*block, 100)
			a.boot()
			w.settle()
			w.must(w.move(a))
			w.awaitRun(a)
			w.settle()
		}
		for _, d := range w.devices {
			alarms := slices.ContainsFunc(d.report.Warnings, func(w api.ServiceWarning) bool { return w.Code != api.WarningDataUnsent })
			if used, _ := d.card.used(); used >= 2*size || alarms {
				w.fail("%s uses %d bytes for %d of data, and warns of %v", d, used, size, d.report.Warnings)
			}
		}
	})
}

func TestFolderWhosePathIsNotUTF8(t *testing.T) {
	scene(t, setup{devices: 1, folderPrefix: "caf\xe9-"}, ledger, func(w *world, a, _ *device) {
		a.cutPower()
		a.boot()
		w.awaitRun(a)
	})
}

func TestMoreDataDoesNotYieldToLess(t *testing.T) {
	t.Parallel()
	simulate(t, setup{}, func(w *world) {
		a := w.devices[0]
		b := w.devices[1]
		c := w.devices[2]
		w.provide(a, map[string]int{"dump.rdb": 177})
		keys := w.provide(b, map[string]int{"dump.rdb": 200_000})
		w.provide(c, map[string]int{"dump.rdb": 177})
		w.found()
		w.await("c, which has only stock files, is ready", c.ready)
		w.sleep(time.Minute)
		if b.ready() || !b.warns(api.WarningDataChoice) {
			w.fail("b has more data than the holder, and asks no person")
		}
		w.must(w.use(b, false, exactly(keys), nil))
		w.expectEverywhere(keys)
	})
}

func TestChosenFilesStayAsTheyAre(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.write("ledger", 0, 100)
		w.write("new", 0, 100)
		w.settle()
		w.stopService()
		chosen := w.provide(b, map[string]int{"ledger": 21 * block, "mine": 10})
		w.must(w.use(b, true, exactly(chosen), nil))
		w.startService()
		w.awaitRun(b)
		w.expectEverywhere(chosen)
	})
}

func TestFullHolderMovesToRoom(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, a, b *device) {
		c := w.devices[2]
		w.prefer(a)
		w.squeeze(b, reserve/2, cardInodes)
		w.squeeze(c, 0, cardInodes)
		w.squeeze(a, 0, cardInodes)
		expectStay := func() {
			run := w.judge.last
			if w.sleep(5 * time.Minute); w.judge.last != run || w.judge.running() == nil {
				w.fail("the program has not stayed on %s", run.device)
			}
		}
		expectStay()
		w.must(c.card.leave(cardBytes, cardInodes))
		w.awaitRun(c)
		expectStay()
		if a.ready() {
			w.fail("a is ready, so --prefer would bring the program back to a full disk")
		}
	})
}
