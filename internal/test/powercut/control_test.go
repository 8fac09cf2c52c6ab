package powercut_test

import (
	"math/rand/v2"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// The controls check that the campaign finds known data losses. A campaign that finds nothing in
// the controls is useless.

const (
	controlStates = 150
	controlBad    = controlStates / 20 // the smallest number of bad states that the test must find
)

func control(t *testing.T, faults powercut.Faults, w teller, change func(story) story) {
	c := newCampaign(t, *seedFlag)
	c.faults = faults
	w.t, w.driver = t, newDriver(t)
	s, err := w.goOn(newStory(smallRing), 30, *seedFlag)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		s = change(s)
	}
	c.try("control", s, controlStates, rand.New(rand.NewPCG(*seedFlag, 3)))
	n := c.total()
	t.Logf("%d of %d states are bad", n.bad, n.states)
	if n.bad < controlBad {
		t.Errorf("%d of %d states are bad, at least %d should be: this test does not bite", n.bad, n.states, controlBad)
	}
}

// TestControlLyingDisk uses a disk that reports a successful sync without syncing.
func TestControlLyingDisk(t *testing.T) {
	control(t, powercut.Faults{Lies: true}, teller{}, nil)
}

// TestControlLateSync moves each sync behind the acknowledgement that depends on it.
func TestControlLateSync(t *testing.T) {
	control(t, powercut.Faults{}, teller{}, func(s story) story {
		var late, out []powercut.Event
		for _, e := range s.rec.Events {
			switch {
			case e.Kind == powercut.Sync:
				late = append(late, e)
			case e.Kind == powercut.Mark && s.marks[e.Mark].Start == nil:
				out = append(append(out, e), late...)
				late = nil
			default:
				out = append(out, e)
			}
		}
		s.rec.Events = append(out, late...)
		return s
	})
}

// TestControlEarlyAcknowledgement uses a log that acknowledges a save, and writes it only at the
// next request.
func TestControlEarlyAcknowledgement(t *testing.T) {
	control(t, powercut.Faults{}, teller{early: true}, nil)
}
