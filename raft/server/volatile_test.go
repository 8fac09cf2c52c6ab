package server

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestVolatileDevicesDoNotVote(t *testing.T) {
	const all = 0b111
	for volatile := 1; volatile <= all; volatile++ {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, 3)
			defer w.haltAll()
			for _, set := range []int{volatile, 0} {
				w.haltAll()
				for i, d := range w.devices {
					d.volatile = set&(1<<i) != 0
					w.boot(d, nil)
				}
				time.Sleep(time.Minute) // simulated
				w.mustPropose(w.leader(), "works")
				settled := w.status(w.leader())
				for i, d := range w.devices {
					if votes := settled.Config.IsVoter(d.id); votes != (!d.volatile || set == all) {
						t.Errorf("volatile %03b: device %d votes: %v", set, i, votes)
					}
				}
				time.Sleep(10 * time.Second)
				if w.status(w.leader()).Last != settled.Last {
					t.Errorf("volatile %03b: the votes keep changing", set)
				}
			}
		})
	}
}
