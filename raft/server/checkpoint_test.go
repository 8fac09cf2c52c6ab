package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func (w *world) cutPower() {
	w.haltAll()
	for _, d := range w.devices {
		w.boot(d, nil)
	}
}

func TestDeadlineSurvivesAPowerCut(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 1) // a handover would store the time
		defer w.haltAll()
		d := w.devices[0]
		w.mustPropose(d, "due in 60000")
		<-time.After(42 * time.Second)
		w.cutPower()
		<-time.After(17 * time.Second)
		if dueTimes(d) != 0 {
			t.Fatal("it fell due early")
		}
		<-time.After(7 * time.Second)
		if dueTimes(d) != 1 {
			t.Fatal("it is not due 6 s after its deadline")
		}
	})
}

func TestIdleClusterWritesOnlyItsMilestone(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const milestone = 60_000
		w := start(t, 1)
		defer w.haltAll()
		d := w.devices[0]
		w.mustPropose(d, "no deadline")
		if err := d.do(t.Context(), func() { d.cfg.Milestone = milestone }); err != nil {
			t.Fatal(err)
		}
		before := w.status(d).Last
		<-time.After(15 * time.Minute)
		if written := w.status(d).Last - before; written != 1 {
			t.Errorf("%d entries were written, want 1", written)
		}
		w.cutPower()
		w.mustPropose(d, "after the power cut")
		if now := d.ClusterTime(); now < milestone {
			t.Errorf("cluster time fell back to %d ms", now)
		}
	})
}
