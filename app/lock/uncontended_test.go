package lock

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestALockThatNobodyElseWantsIsTakenAtOnce(t *testing.T) {
	for _, x := range []struct {
		name      string
		priority  Priority
		contended bool
		atOnce    bool
	}{
		{"alone", Normal, false, true},
		{"another device waits", Normal, true, false},
		{"another device is preferred", Low, false, false},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			a := newCluster().agent(attic)
			a.Contended = func(string) bool { return x.contended }
			began := time.Now()
			for range 10 {
				l, err := a.Acquire(t.Context(), Request{Name: "boiler", Priority: x.priority})
				if err != nil {
					t.Fatal(err)
				}
				if err := a.Release(t.Context(), Held{l.Name, l.Token}); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); (took == 0) != x.atOnce {
				t.Errorf("%s: ten calls took %v", x.name, took)
			}
		})
	}
}

// A program that takes a lock again and again does not starve another one of its device.
func TestAWaitingProgramGetsItsTurn(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a := newCluster().agent(attic)
		a.Contended = func(string) bool { return false }
		r := Request{Name: "boiler", TTL: MaxTTL, Wait: time.Hour}
		l, err := a.Acquire(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan error, 1)
		go func() {
			l, err := a.Acquire(t.Context(), r)
			if err == nil {
				err = a.Release(t.Context(), Held{l.Name, l.Token})
			}
			served <- err
		}()
		for len(served) == 0 {
			<-time.After(time.Millisecond)
			if err := a.Release(t.Context(), Held{l.Name, l.Token}); err != nil {
				t.Fatal(err)
			}
			if l, err = a.Acquire(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}
