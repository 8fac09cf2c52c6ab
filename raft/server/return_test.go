package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func (c *card) content() raft.Stored {
	c.mu.Lock()
	defer c.mu.Unlock()
	stored := c.stored
	stored.Entries = slices.Clone(stored.Entries)
	return stored
}

// restartWith boots a device from a card with this content.
func (w *world) restartWith(d *device, stored raft.Stored) {
	w.halt(d)
	d.card = &card{delay: 2 * time.Millisecond, stored: stored}
	w.boot(d, nil)
}

func TestMemberThatLostItsLastWritesCatchesUp(t *testing.T) {
	for _, heartbeatTicks := range []int{10, 600} {
		for _, snapshotBytes := range []int{0, 1} {
			t.Run(fmt.Sprint(heartbeatTicks, " ticks, snapshots after ", snapshotBytes), func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := startWith(t, 3, func(w *world) {
						w.heartbeatTicks = heartbeatTicks
						w.snapshotBytes = snapshotBytes
						w.trailBytes = snapshotBytes
					})
					defer w.haltAll()
					leader := w.leader()
					forgetful := w.followers()[0]
					<-time.After(time.Minute)
					earlier := forgetful.card.content()
					w.lan.setCut(w.followers()[1].id, true) // so every commit needs the forgetful member
					w.mustPropose(leader, "shut")
					w.mustPropose(leader, "open")
					term := w.status(leader).Term

					w.restartWith(forgetful, earlier)
					w.within(2*time.Second, "a read and a write", func() {
						if err := forgetful.Barrier(timeout(t, time.Minute)); err != nil {
							t.Error(err)
						}
						w.mustPropose(forgetful, "locked")
					})
					if got := forgetful.app.all(); !slices.Equal(got, []string{"shut", "open", "locked"}) {
						t.Errorf("it has %q", got)
					}
					if w.status(leader).Term != term {
						t.Error("it took an election")
					}
				})
			})
		}
	}
}
