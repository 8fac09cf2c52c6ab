package agentsim

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/release"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", defaultSeeds, "the number of seeds")
	rare      = flag.Bool("rare", true, "play further seeds until each expected event has been counted")
	showAll   = flag.Bool("history", false, "also print the history of a seed that passes")
)

const (
	rounds         = 4
	faultsPerRound = 12
	// defaultSeeds covers each kind of seed that newSubscribers knows. A run of fewer seeds need not count all that is
	// expected.
	defaultSeeds = 3
	// maxFurtherSeeds bounds the search for an expected count. A third of the seeds have the rarest one, so chance
	// alone fails less than one run in a million.
	maxFurtherSeeds = 35
)

// expected has counts without which a run would pass for the wrong reason.
var expected = []string{
	"faults: a card lost flushed writes", "judged: a status of fine", "judged: events of watches", "judged: jobs",
	"judged: jobs in an outbox", "judged: lone boots", "judged: lost logs", "judged: renewals of locks", "judged: transfers",
	"faults: a write to an outbox was torn", "judged: commands of watches", "judged: jobs of broken batches",
	"judged: commands of subscribers", "judged: repetitions for subscribers", "judged: refused commands", "subscribers: dead workers",
	"subscribers: failed attempts", "subscribers: subscribes with commands left", "subscribers: unsubscribes with commands left",
	"judged: writes through a gap", "members: added", "members: demoted", "members: removed", "members: renamed",
}

func TestWholeAgents(t *testing.T) {
	testenv.Slow(t)
	total := counts{}
	played := *seeds
	runSeeds(t, *firstSeed, played, total)
	if *rare && *seeds >= defaultSeeds {
		// The order of goroutines is free, so no fixed set of seeds is sure to meet a rare event.
		for ; len(uncounted(total)) > 0 && !t.Failed() && played < *seeds+maxFurtherSeeds; played++ {
			runSeeds(t, *firstSeed+played, 1, total)
		}
		if names := uncounted(total); len(names) > 0 {
			t.Errorf("no seed has counted %q", names)
		}
	}
	t.Logf("%d seeds:\n%v", played, total)
}

func uncounted(total counts) []string {
	return slices.DeleteFunc(slices.Clone(expected), func(name string) bool { return total[name] > 0 })
}

// runSeeds plays n seeds in parallel, and adds their counts to total.
func runSeeds(t *testing.T, first, n uint64, total counts) {
	var mu sync.Mutex
	t.Run("seed", func(t *testing.T) {
		for seed := first; seed < first+n; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				counted := runSeed(t, seed)
				mu.Lock()
				defer mu.Unlock()
				for name, n := range counted {
					total[name] += n
				}
			})
		}
	})
}

func runSeed(t *testing.T, seed uint64) counts {
	dir := memoryDir(t)
	var w *world
	testenv.BubbleAt(t, release.Time, 24*time.Hour, func(*testing.T) {
		w = newWorld(seed, dir)
		defer w.end()
		w.play()
	})
	if err := w.keys.Check(); err != nil { // its timeout needs the real clock
		w.violations = append(w.violations, err.Error())
	}
	if err := w.checkCommands(); err != nil {
		w.violations = append(w.violations, err.Error())
	}
	if w.failed() || *showAll {
		t.Logf("the history:\n%s", &w.text)
	}
	if w.failed() {
		t.Errorf("seed %d:\n%s", seed, strings.Join(w.violations, "\n"))
	}
	return w.counts
}

func (w *world) play() {
	w.operator.found()
	for round := 0; round < rounds && !w.failed(); round++ {
		w.note("ROUND %d", round)
		endPrograms := w.startPrograms(round)
		for range faultsPerRound {
			time.Sleep(w.dice.upTo(oneOf(w.dice, time.Second, w.stretch(2*time.Second), 2*w.election(), 2*w.shortestTTL())))
			w.strike()
		}
		endPrograms()
		w.operator.done.Wait()
		w.rest()
	}
	w.converge()
}

// memoryDir prefers a folder in memory, because the time of a real flush would be wasted.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "edgeraft-agentsim-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
