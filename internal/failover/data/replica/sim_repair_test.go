package replica_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Without its journal and its hashes, a standby cannot vouch for the state that the repair saves.
func TestDamageEverywhereIsNoRestorePoint(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.edit("remove", "notes", os.Remove)
		w.sleep(3 * time.Second)
		w.flipData(b, "notes", 100)
		w.flip(b, filepath.Join(b.private, "hashes"), 50, 1)
		w.flip(b, filepath.Join(b.private, "journal"), 20, 1)
		w.must(w.move(b))
		w.expectWarning(b, api.WarningDataDamaged)
		w.sleep(time.Minute)
		w.settle()
		if len(w.look()) == 0 {
			w.fail("no state was saved")
		}
	})
}

// fdatasync(2) does not store the time of a write, so a checkpoint may reach the card under an old date.
func TestCheckpointAtPowerCutIsNoDamage(t *testing.T) {
	scene(t, setup{devices: 2}, map[string]int{"db": 20 * block, "db-wal": 100}, func(w *world, a, b *device) {
		a.cutPower()
		w.awaitRun(b)
		db := filepath.Join(a.folder, "db")
		before, err := os.Stat(db)
		w.must(err)
		w.must(os.WriteFile(db, make([]byte, before.Size()), 0o600))
		w.must(os.Chtimes(db, before.ModTime(), before.ModTime()))
		a.boot()
		w.settle() // the judge refuses a warning about a sound card
		w.expectEverywhere(w.judge.last.state)
	})
}

func TestSavedStateKeepsItsHoles(t *testing.T) {
	names := []string{"filled", "shortened", "removed"}
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		for _, name := range names {
			w.write(name, 0, 100)
			w.write(name, 40*block, 100)
		}
		w.settle()
		b.cutPower() // its next start replays the journal
		b.boot()
		w.settle()
		good := w.judge.last.state
		w.edit("remove", "removed", os.Remove)
		w.write("filled", 10*block+7, 100)
		w.edit("truncate", "shortened", func(abs string) error { return os.Truncate(abs, 20*block+7) })
		w.write("shortened", 30*block, 100)
		w.settle()
		w.stopService()
		a.cutPower()
		w.sleep(noticeWithin)
		w.wayTo(good, names...)
	})
}

// The restore saves what it overwrites, and the earlier states build on that.
func TestRestoreOverDamageSpoilsNoOtherState(t *testing.T) {
	scene(t, setup{devices: 2, seed: 1}, map[string]int{"notes": 500}, func(w *world, _, b *device) {
		first := w.judge.last.state
		w.edit("remove", "notes", os.Remove)
		w.settle()
		w.write("ledger", 0, 20*block)
		w.settle()
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		w.write("notes", 0, 100)
		w.settle()
		w.flipData(b, "ledger", 10*block)
		w.must(w.restore(w.wayTo(first, "notes"), nil))
		w.settle()
		for _, y := range w.look() {
			w.examine(y)
		}
	})
}
