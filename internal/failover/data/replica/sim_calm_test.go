package replica_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The holder reports seldom while all is calm. That must not hide the lag that follows.
func TestLagIsReportedAfterACalm(t *testing.T) {
	for calm := time.Minute; calm < time.Minute+5*time.Second; calm += time.Second {
		t.Run(calm.String(), func(t *testing.T) {
			scene(t, setup{devices: 2, allowedLoss: time.Minute}, ledger, func(w *world, a, b *device) {
				w.sleep(calm)
				w.isolate(b)
				w.write("ledger", 0, 100)
				if !w.within(3500*time.Millisecond, func() bool { return a.report.Standbys[b.id].BehindMS >= 2000 }) {
					w.fail("the holder reports %+v", a.report.Standbys)
				}
			})
		})
	}
}

// A change that is found late counts from the time at which it may have happened.
func TestOverlookedChangeKeepsTheAllowedLoss(t *testing.T) {
	scene(t, setup{devices: 3, allowedLoss: time.Minute}, ledger, func(w *world, a, b *device) {
		w.sleep(time.Minute)
		w.isolate(b)
		outside := filepath.Join(filepath.Dir(a.folder), "outside")
		w.must(os.Link(filepath.Join(a.folder, "ledger"), outside))
		w.edit("write from outside", "ledger", func(string) error { return writeAt(outside, 0, w.text(100)) })
		if !w.within(time.Minute+time.Second, func() bool { return !b.current() }) {
			w.fail("the standby could still take over")
		}
	})
}
