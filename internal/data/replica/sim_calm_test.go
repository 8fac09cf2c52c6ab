package replica_test

import (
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
