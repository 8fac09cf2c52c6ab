package catalog

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestReportsEndWithTheirWrapper(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		p := &Programs{Changed: func() {}}
		report := func(wrapper, seq uint64, state string, token uint64) func() {
			done, err := p.Report("x", wrapper, seq, api.ProgramReport{State: state, Token: token})
			if err != nil {
				t.Fatal(err)
			}
			return done
		}
		later := func(want string) {
			t.Helper()
			time.Sleep(2 * linger)
			if got := p.Reports()["x"].State; got != want {
				t.Errorf("the state is %q, want %q", got, want)
			}
		}
		report(1, 1, api.ProgramStandby, 0)()
		holder := report(1, 3, api.ServiceRunning, 7)
		report(1, 2, api.ServiceStarting, 7)() // overtaken
		second := report(2, 1, api.ServiceFailing, 0)
		later(api.ServiceRunning)
		holder()
		later(api.ServiceFailing)
		second()
		later("")
	})
}

func TestRelay(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &Relay{Self: "a"}
		go func() {
			call, from, request, _ := r.Next(t.Context(), "wiki", "logs")
			time.Sleep(2 * pickUpTimeout)
			r.Answer("other", call, []byte("from the wrapper of another lock"), false)
			r.Answer("wiki", call, append([]byte(from), request...), false)
		}()
		if _, err := r.Call(t.Context(), "a", "wiki", "data", nil); err == nil || !strings.Contains(err.Error(), "no supervisor") {
			t.Errorf("a topic that is not served: %v", err)
		}
		if got, err := r.Call(t.Context(), "a", "wiki", "logs", []byte("\n!")); string(got) != "a\n!" || err != nil || len(r.calls) > 0 {
			t.Errorf("%q, %v; %d calls are left", got, err, len(r.calls))
		}
	})
}

func TestRelayWakesEachServerOfATopic(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &Relay{Self: "a"}
		for range 2 {
			go func() {
				call, _, _, _ := r.Next(t.Context(), "wiki", "logs")
				r.Answer("wiki", call, nil, false)
			}()
		}
		synctest.Wait()
		for range 2 {
			if _, err := r.Call(t.Context(), "a", "wiki", "logs", nil); err != nil {
				t.Error(err)
			}
		}
		if synctest.Wait(); len(r.servers) > 0 {
			t.Errorf("%d servers are left", len(r.servers))
		}
	})
}

// A standby may flush one batch for longer than pickUpTimeout, while the next ones wait.
func TestCallsWaitBehindASlowOne(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &Relay{Self: "a"}
		var calls sync.WaitGroup
		defer calls.Wait()
		send := func() {
			calls.Go(func() {
				if _, err := r.Call(t.Context(), "a", "wiki", "data", nil); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		send()
		send()
		for n := range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			number, _, _, _ := r.Next(ctx, "wiki", "data")
			cancel()
			if n == 0 {
				send()
			}
			time.Sleep(2 * pickUpTimeout)
			r.Answer("wiki", number, nil, false)
		}
	})
}

func TestPresenceOfWrapper(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &Relay{}
		expect := func(name, want string) {
			t.Helper()
			answer, err := r.Call(t.Context(), r.Self, name, api.TopicPresence, nil)
			if err != nil || string(answer) != `{"state":"`+want+`"}` {
				t.Errorf("%s: %s, %v; want %s", name, answer, err, want)
			}
		}
		expect("ha", api.WrapperAwaited)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _, _, _, _ = r.Next(ctx, "ha", "topic") }()
		synctest.Wait()
		expect("ha", api.WrapperPresent)
		expect("other", api.WrapperAwaited)
		cancel()
		synctest.Wait()
		expect("ha", api.WrapperEnded)
	})
}
