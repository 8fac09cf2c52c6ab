package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A follower that did not run for a while finds heartbeats in its queue, and
// keeps its leader.
func TestAStalledFollowerKeepsItsLeader(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		d := w.followers()[0]
		<-time.After(time.Minute)
		if err := d.Look(t.Context(), func(At) { <-time.After(3 * time.Second) }); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // until the loop has passed the elapsed ticks
		if w.status(d).Leader == "" {
			t.Error("it lost its leader")
		}
		w.haltAll()
	})
}
