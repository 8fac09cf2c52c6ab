package store

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var migrationCuts = flag.Int("migration-cuts", 24, "power cuts for each scene of TestMigrationSurvivesPowerCuts; 0 cuts at every write")

// A copy of format 2 is opened on ext4, whose writes to its device are recorded. Each state that a power cut
// could leave is mounted, and must have all saved states.
func TestMigrationSurvivesPowerCuts(t *testing.T) {
	for name, revision := range map[string]string{"standby": release04, "replaying": release04, "holder": release04, "standby-begun": release07} {
		t.Run(name, func(t *testing.T) { cutScene(t, revision, name, func(*scene) {}) })
	}
}

// The newer points go, so the packs that they share with the oldest one are rewritten.
func TestCleaningSurvivesPowerCuts(t *testing.T) {
	cutScene(t, release04, "standby", func(sc *scene) {
		sc.visit(t, func(t *testing.T, s *Store) {
			sc.maintain(t, s)
			oldest := slices.IndexFunc(sc.States, func(state sceneState) bool { return !state.Point.Kept })
			for _, state := range sc.States[oldest+1:] {
				check(t, s.states.Drop(t.Context(), state.Point.Number))
			}
			sc.States = sc.States[:oldest+1]
		})
	})
}

func cutScene(t *testing.T, revision, name string, prepare func(*scene)) {
	testenv.Root(t)
	recorded := filepath.Join(t.TempDir(), "disk")
	disk := lab.Disk(t, recorded)
	card := lab.NewCard(t, recorded, 48)
	sc := unpackScene(t, revision, name, card.Dir)
	prepare(sc)
	check(t, smallfile.SyncDir(recorded))
	card.Written()
	first := disk.Len()
	sc.visit(t, func(t *testing.T, s *Store) {
		sc.maintain(t, s)
		if s.states.Usage().Written == 0 {
			t.Fatal("no pack was written")
		}
	})
	card.Written() // the cuts also cover what the Store has left unflushed
	recording := powercut.NewHistory(disk.Recording(), powercut.Faults{})

	writes := recording.Len() - 1 - first
	cuts := writes
	if *migrationCuts > 0 {
		cuts = min(cuts, *migrationCuts)
	}
	modes := []powercut.Mode{powercut.Nothing, powercut.Sectors, powercut.Blocks, powercut.Everything}
	image := filepath.Join(t.TempDir(), "image")
	for n := range cuts {
		at := first + (n+1)*writes/cuts
		mode := modes[n%len(modes)]
		card.Unmount()
		check(t, os.RemoveAll(image))
		check(t, recording.State(at, mode, uint64(at)).Materialise(image))
		card.Mount(image)
		if !t.Run(fmt.Sprint(at-first, "-", mode), func(t *testing.T) {
			sc.visit(t, sc.expectConverted)
			sc.visit(t, sc.compare)
			sc.visit(t, sc.maintain)
			sc.visit(t, sc.compare)
		}) {
			return
		}
	}
	t.Logf("%d power cuts in %d writes", cuts, writes)
}
