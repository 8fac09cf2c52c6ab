package catalog

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestArrivals(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &Relay{Self: "a"}
		told := make(chan string, 10)
		expect := func(when string, want ...string) {
			t.Helper()
			synctest.Wait()
			var got []string
			for len(told) > 0 {
				got = append(got, <-told)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s, it tells of %q, want %q", when, got, want)
			}
		}
		call := func(name, topic string) {
			go func() { _, _ = r.Call(t.Context(), "a", name, topic, nil) }()
			synctest.Wait()
		}

		call("wiki", "logs")
		go func() {
			_ = r.Arrivals(t.Context(), "wiki", func(topics []string) error {
				for _, topic := range topics {
					told <- topic
				}
				return nil
			})
		}()
		expect("at the start", "logs")
		if state := r.presence("wiki"); state != api.WrapperPresent {
			t.Errorf("a wrapper that waits for arrivals is %s", state)
		}
		_, _, _, _ = r.Next(t.Context(), "wiki", "logs")
		call("other", "logs")
		expect("after a call for another lock")

		// This stands for a Next whose time ends just as the call comes.
		unregister := r.register(&server{name: "wiki", topic: "page", arrived: make(chan struct{}, 1)})
		call("wiki", "page")
		expect("while a Next waits")
		unregister()
		expect("after that Next has left", "page")

		_, _, _, _ = r.Next(t.Context(), "wiki", "page")
		call("wiki", "logs")
		expect("after a further call", "logs")
	})
}
