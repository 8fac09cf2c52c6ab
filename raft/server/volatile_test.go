package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestVolatileDevicesDoNotVote(t *testing.T) {
	const all = 0b111
	for volatile := 1; volatile <= all; volatile++ {
		testenv.Bubble(t, func(t *testing.T) {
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

// An overlay in memory is switched on under some devices, which then return to that state with each boot. Devices
// go off and on at random. No acknowledged command may be lost while one device has a real card.
func TestNoCommandIsLostToAnOverlay(t *testing.T) {
	testenv.Slow(t)
	acknowledged := 0
	for seed := range uint64(40) {
		testenv.Bubble(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := start(t, 3+2*r.IntN(2))
			defer w.haltAll()
			frozen := map[*device]raft.Stored{}
			var commands []string
			for round := range 8 {
				w.haltAll()
				for i, d := range w.devices {
					if stored, ok := frozen[d]; ok {
						d.card.stored = stored
					} else if d.volatile = i != int(seed)%len(w.devices) && r.IntN(4) == 0; d.volatile {
						frozen[d] = d.card.stored
					}
					w.lan.setCut(d.id, round < 7 && r.IntN(3) == 0)
					w.boot(d, nil)
				}
				time.Sleep(8 * time.Second) // simulated
				for i, d := range w.devices {
					command := fmt.Sprint(round, "/", i)
					if _, err := w.propose(d, command, time.Second); err == nil {
						commands = append(commands, command)
					}
				}
			}
			w.mustPropose(w.leader(), "last")
			time.Sleep(10 * time.Second)
			for i, d := range w.devices {
				for _, command := range append(commands, "last") {
					if !slices.Contains(d.app.all(), command) {
						t.Fatalf("seed %d: device %d lacks %s: %q", seed, i, command, d.app.all())
					}
				}
			}
			acknowledged += len(commands)
		})
	}
	if acknowledged == 0 {
		t.Error("no command was acknowledged")
	}
}

func TestALearnerThatHasForgottenItsLogCatchesUp(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		d := w.devices[2]
		w.halt(d)
		frozen := d.card.stored
		d.volatile = true
		for _, command := range []string{"one", "two"} {
			d.card.stored = frozen
			w.boot(d, nil)
			w.mustPropose(w.leader(), command)
			w.eventually("it has "+command, func() bool { return slices.Contains(d.app.all(), command) })
			w.halt(d)
		}
		w.boot(d, nil)
	})
}
