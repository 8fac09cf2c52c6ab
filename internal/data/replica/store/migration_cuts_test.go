package store

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

var migrationCuts = flag.Int("migration-cuts", 24, "power cuts for each scene of TestMigrationSurvivesPowerCuts; 0 cuts at every write")

// A copy of format 2 is opened on ext4, whose writes to its device are recorded. Each state that a power cut
// could leave is mounted, and must have all saved states.
func TestMigrationSurvivesPowerCuts(t *testing.T) {
	for _, name := range []string{"standby", "replaying", "holder"} {
		t.Run(name, func(t *testing.T) { cutMigration(t, name) })
	}
}

func cutMigration(t *testing.T, name string) {
	recorded := filepath.Join(t.TempDir(), "disk")
	disk := lab.Disk(t, recorded)
	card := lab.NewCard(t, recorded, 48)
	sc := unpackScene(t, lab.FourthRelease, name, card.Dir)
	check(t, smallfile.SyncDir(recorded))
	card.Written()
	first := disk.Len()
	sc.visit(t, sc.maintain)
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
		if !t.Run(fmt.Sprint(at-first, "-", mode), func(t *testing.T) { sc.visit(t, sc.compare) }) {
			return
		}
	}
	t.Logf("%d power cuts in %d writes", cuts, writes)
}
