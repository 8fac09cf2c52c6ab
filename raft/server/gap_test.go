package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// gapCalls has what a program may wait for. Each returns when all devices have what it has changed.
var gapCalls = map[string]func(w *world, d *device){
	"write": func(w *world, d *device) {
		if _, err := w.propose(d, "late", 10*time.Minute); err != nil {
			w.t.Error(err)
		}
		for _, o := range w.devices {
			for !slices.Contains(o.app.all(), "late") {
				<-time.After(10 * time.Millisecond)
			}
		}
	},
	"read": func(w *world, d *device) {
		if err := d.PlainBarrier(timeout(w.t, 10*time.Minute)); err != nil {
			w.t.Error(err)
		}
	},
}

// gap is an interruption of all connections.
type gap struct {
	begins   time.Duration // after the call
	lasts    time.Duration
	reported bool // the transport tells when it is over
}

// measure returns the time from the end of the gap to the end of the call.
func (g gap) measure(w *world, call func()) time.Duration {
	setCut := func(cut bool) {
		for _, d := range w.devices {
			w.lan.setCut(d.id, cut)
		}
	}
	ended := make(chan time.Time)
	go func() {
		call()
		ended <- time.Now()
	}()
	<-time.After(g.begins)
	setCut(true)
	<-time.After(g.lasts)
	setCut(false)
	over := time.Now()
	for _, d := range w.devices {
		for _, o := range w.devices {
			if g.reported && d.Discovered(w.t.Context(), o.id) != nil {
				w.t.Error("a device has stopped")
			}
		}
	}
	return (<-ended).Sub(over)
}

// The gap begins between any two messages of the call, which take a millisecond each.
func TestGapIsMadeUpForWhenItEnds(t *testing.T) {
	for name, x := range map[string]struct {
		heartbeat time.Duration
		gap       gap
		limit     time.Duration
	}{
		"reported":              {heartbeat: 30 * time.Second, gap: gap{lasts: time.Second, reported: true}, limit: testTick},
		"reported, longer":      {heartbeat: 30 * time.Second, gap: gap{lasts: 13 * time.Second, reported: true}, limit: testTick},
		"reported, leader lost": {heartbeat: 30 * time.Second, gap: gap{lasts: 8 * time.Minute, reported: true}, limit: rollCall + 2*testTick},
		"unreported":            {heartbeat: 30 * time.Second, gap: gap{lasts: 13 * time.Second}, limit: rollCall + testTick},
		"short heartbeat":       {heartbeat: time.Second, gap: gap{lasts: 300 * time.Millisecond, reported: true}, limit: testTick},
	} {
		for call, wait := range gapCalls {
			for caller := range 2 {
				for step := range 8 {
					x.gap.begins = time.Duration(step)*time.Millisecond + time.Millisecond/2
					t.Run(fmt.Sprintf("%s, %s on device %d, after %v", name, call, caller, x.gap.begins), func(t *testing.T) {
						testenv.Bubble(t, func(t *testing.T) {
							w := startWith(t, 3, func(w *world) { w.heartbeatTicks = int(x.heartbeat / testTick) })
							defer w.haltAll()
							<-time.After(time.Minute) // until the cluster is idle
							w.mustPropose(w.leader(), "early")
							<-time.After(testTick)
							if late := x.gap.measure(w, func() { wait(w, w.devices[caller]) }); late > x.limit {
								t.Errorf("it ended %v after the gap, want at most %v", late, x.limit)
							}
						})
					})
				}
			}
		}
	}
}
