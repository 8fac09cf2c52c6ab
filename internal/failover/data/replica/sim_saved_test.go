package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// examineAll has the judge compare each saved state with its first export.
func (w *world) examineAll(atLeast int) {
	w.t.Helper()
	listed := w.look()
	if len(listed) < atLeast {
		w.fail("there are only the states %v", listed)
	}
	for _, y := range listed {
		w.examine(y)
	}
}

func TestPointsOutlastFailoverAndRewrite(t *testing.T) {
	const size = 5 << 20
	scene(t, setup{devices: 2}, map[string]int{"db": size}, func(w *world, a, b *device) {
		w.write("db", 0, 100)
		w.settle()
		w.look()
		a.cutPower()
		w.awaitRun(b)
		w.write("db", 0, size)
		w.examineAll(2)
	})
}

func TestFullCardServesSavedStates(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		w.write("ledger", 0, 100)
		w.settle()
		w.look()
		a.cutPower()
		b.cutPower()
		w.squeeze(b, 0, 0)
		b.boot()
		w.sleep(noticeWithin)
		w.examineAll(1)
	})
}

func TestDamagedPackIsRepairedFromTheFolder(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.write("new", 0, 100)
		w.settle()
		b.cutPower()
		w.flip(b, w.list(b.private + "/history")[0], 100, 1)
		b.boot()
		w.expectWarning(b, api.WarningDataDamaged)
		w.sleep(time.Minute)
		if y := w.wayTo(good, good.names()...); !y.StandsAlone() {
			w.fail("%v borrows %d bytes", y, y.Borrowed)
		}
	})
}

// The database keeps its restore points beside photos for whose second copy there is no room.
func TestSmallCardBorrowsTheOldFiles(t *testing.T) {
	const photo = 256 << 10
	scene(t, setup{devices: 2, journalBytes: 32 << 10}, ledger, func(w *world, a, b *device) {
		w.squeeze(b, reserve+30*photo, cardInodes)
		for i := range 20 {
			w.write(fmt.Sprint("photo", i), 0, photo)
			w.write("ledger", i*block, 100)
			w.settle()
		}
		good := w.judge.last.state
		a.cutPower()
		w.awaitRun(b)
		w.write("ledger", 0, 20*block)
		w.sleep(time.Minute)
		y := w.wayTo(good, good.names()...)
		if y.Borrowed == 0 || len(w.ways.listed) < 5 {
			w.fail("of the states %v, the last borrows %d bytes", w.ways.listed, y.Borrowed)
		}
	})
}

func TestOverwrittenLoanIsAFinding(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: block}, ledger, func(w *world, a, b *device) {
		a.cutPower()
		w.awaitRun(b)
		y := w.wayTo(w.judge.last.state, "ledger")
		w.write("ledger", 0, 100)
		w.expectWarning(b, api.WarningDataHistory)
		if err := w.restore(y, nil); !strings.Contains(fmt.Sprint(err), "ledger") {
			w.fail("the restore says: %v", err)
		}
	})
}

func TestFullCardReportsADamagedState(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.write("ledger", 0, 100)
		w.settle()
		w.look()
		b.cutPower()
		w.squeeze(b, 0, 0)
		w.flip(b, b.private+"/history/0000000000000001.state", 50, 1)
		b.boot()
		w.sleep(noticeWithin)
		w.look()
		w.expectWarning(b, api.WarningDataDamaged)
	})
}

func TestDamagedCopyWaitsForAFullOne(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, a, b *device) {
		good := w.judge.last.state
		w.flipData(b, "ledger", 10*block)
		w.squeeze(a, cardBytes, 0)
		w.expectWarning(a, api.WarningDataStuck)
		w.sleep(time.Minute)
		w.must(a.card.leave(cardBytes, cardInodes))
		w.expectEverywhere(good)
	})
}

func TestPointLeavesTheLastInode(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.squeeze(b, cardBytes, 2)
		w.must(w.use(b, false, w.judge.unknown, nil))
	})
}
