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
			saves := func() int {
				d.card.mu.Lock()
				defer d.card.mu.Unlock()
				return d.card.saves
			}
			before := saves()
			<-time.After(time.Minute)
			if n := saves() - before; n != 0 {
				t.Errorf("%d writes of an idle device", n)
			}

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
					t.Errorf("it starts with %q", got)
				}
			}
			if n := saves() - before; n != 1 {
				t.Errorf("%d writes for two stops, of which one had news", n)
			}
		})
	}
}
