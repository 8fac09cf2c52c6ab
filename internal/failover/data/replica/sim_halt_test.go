package replica_test

import (
	"context"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

func TestChoiceOfStandbyLetsTheHolderStopInOrder(t *testing.T) {
	for _, name := range []string{"restore on a standby", "use of a standby"} {
		t.Run(name, func(t *testing.T) {
			scene(t, setup{}, ledger, func(w *world, a, b *device) {
				_, command := choices[name](w, a, b)
				run := w.judge.last
				w.must(command(func() {
					w.await("the program stops", func() bool { return !run.ended.IsZero() })
					if w.set("").ID != run.dataID {
						w.fail("the program on %s has lost its lock before it had stopped", a)
					}
				}))
			})
		})
	}
}

func TestRestoredFileJoinsTheLastWrites(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, _, b *device) {
		w.editByHand(b, "notes")
		w.sleep(noticeWithin)
		w.settle()
		for _, y := range w.look() {
			if !y.Partial {
				continue
			}
			w.write("ledger", block, block)
			last := w.judge.last.state.entries["ledger"]
			w.must(w.restore(y, nil))
			if w.judge.last.state.entries["ledger"] != last {
				w.fail("the restore of another file has lost the last write")
			}
			return
		}
		w.fail("the edit is no saved state")
	})
}

func TestRefusedChoiceLeavesTheProgramRunning(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, _, b *device) {
		run := w.judge.last
		err := w.command(b, func(ctx context.Context, a *agent) error {
			return replica.Choose(ctx, a, lockName, b.id, replica.Choice{Point: 1 << 20})
		}, nil)
		w.sleep(2 * ttl)
		if err == nil || !run.ended.IsZero() {
			w.fail("the restore of no state returns %v, and the program has ended at %v", err, run.ended)
		}
	})
}

func TestChosenStandbyGetsNoChangeOfAStoppedHolder(t *testing.T) {
	scene(t, setup{}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		w.suspend(a)
		w.sleep(3 * time.Second)
		w.provide(a, map[string]int{"ledger": 10})
		w.meant(a)
		w.must(w.use(b, false, exactly(good), nil))
	})
}
