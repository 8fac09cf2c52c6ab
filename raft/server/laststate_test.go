package server

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestADeviceThatStartsAloneHasItsLastCommand(t *testing.T) {
	for _, early := range []bool{false, true} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			defer w.haltAll()
			d := w.followers()[0]
			w.mustPropose(d, "open")
			w.mustPropose(d, "shut")
			<-time.After(time.Second)
			before := d.card.count()
			w.lan.setCut(d.id, true)
			if early {
				if err := d.SaveCommit(t.Context()); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
			for range 2 {
				w.halt(d)
				w.boot(d, nil)
				<-d.Replayed()
				if got := d.app.all(); !slices.Equal(got, []string{"open", "shut"}) {
					t.Errorf("early SaveCommit %v: the device starts with %q", early, got)
				}
			}
			if n := d.card.count() - before; n != 1 {
				t.Errorf("early SaveCommit %v: %d writes for two stops, of which one had news", early, n)
			}
		})
	}
}

func (c *card) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.saves
}

func TestPowerCutKeepsWhatWasAppliedHalfAMinuteBefore(t *testing.T) {
	for name, x := range map[string]struct {
		commands []string
		wait     time.Duration // until the last change
		want     []string
	}{
		"a burst":   {commands: []string{"open", "shut"}, want: []string{"open", "shut"}},
		"an expiry": {commands: []string{"due in 60000"}, wait: time.Minute, want: []string{"due in 60000", "is due"}},
	} {
		for _, heartbeatTicks := range []int{10, 1200} {
			testenv.Bubble(t, func(t *testing.T) {
				w := startWith(t, 3, func(w *world) { w.heartbeatTicks = heartbeatTicks })
				defer w.haltAll()
				for _, command := range x.commands {
					w.mustPropose(w.leader(), command)
				}
				<-time.After(x.wait + 30*time.Second)
				for _, d := range w.devices {
					w.lan.setCut(d.id, true)
				}
				for _, d := range w.devices {
					w.restartWith(d, d.card.content())
					<-d.Replayed()
					if got := d.app.all(); !slices.Equal(got, x.want) {
						t.Errorf("after %s with a heartbeat of %d ticks, %s starts with %q", name, heartbeatTicks, d.id, got)
					}
				}
			})
		}
	}
}

func TestCommitIndexCostsOneWriteAfterABurst(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		d := w.followers()[0]
		// extraWrites returns the writes without an entry during f and an idle hour.
		extraWrites := func(f func()) int {
			writes := d.card.count()
			last := w.status(d).Last
			f()
			<-time.After(time.Hour)
			return d.card.count() - writes - int(w.status(d).Last-last)
		}
		<-time.After(time.Minute)
		burst := func() {
			for range 10 {
				w.mustPropose(d, "reading")
				<-time.After(commitDelay - time.Second)
			}
		}
		if n := extraWrites(burst); n != 1 {
			t.Errorf("%d further writes for a burst", n)
		}
		if n := extraWrites(func() {}); n != 0 {
			t.Errorf("%d writes of an idle device", n)
		}
		if n := extraWrites(func() { w.mustPropose(d, "due in 86400000") }); n != 1 {
			t.Errorf("%d further writes for a deadline and the entries that store the time", n)
		}
	})
}
