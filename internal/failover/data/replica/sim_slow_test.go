package replica_test

import (
	"testing"
	"time"
)

// With the default --max-loss, the calls of an idle stream are far apart.
func TestStopWaitsForSlowCard(t *testing.T) {
	for stalledBefore := time.Duration(0); stalledBefore < 20*time.Second; stalledBefore += 3 * time.Second {
		t.Run(stalledBefore.String(), func(t *testing.T) {
			scene(t, setup{devices: 2, allowedLoss: time.Minute}, ledger, func(w *world, a, b *device) {
				var resume func()
				w.yield(func() { resume = b.agent.replica.StallCard() })
				time.AfterFunc(stalledBefore+25*time.Second, resume)
				w.sleep(stalledBefore)
				w.write("ledger", 0, 100)
				w.stopService()
				a.cutPower()
				if !b.current() {
					w.fail("the holder has dropped a standby that was alive")
				}
				w.startService()
				w.awaitRun(b)
			})
		})
	}
}

func TestDrainWaitsForAnyStandby(t *testing.T) {
	scene(t, setup{devices: 2, allowedLoss: time.Minute}, ledger, func(w *world, a, b *device) {
		near := func() bool { return a.agent.replica.Approach("") }
		var resume func()
		w.yield(func() { resume = b.agent.replica.StallCard() })
		w.write("ledger", 0, 100)
		early := w.within(20*time.Second, near)
		resume()
		if early || !w.within(5*time.Second, near) {
			w.fail("the program may stop before the standby has its data: %t; or not after that", early)
		}
		b.cutPower()
		w.write("ledger", 0, 200)
		if w.sleep(2 * time.Minute); !near() {
			w.fail("the program waits, although no standby is current")
		}
	})
}
