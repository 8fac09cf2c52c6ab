package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	always     = Policy{Restarts: true, Delay: 100 * time.Millisecond}
	unit       = Part{Unit: true}
	restarting = Part{Unit: true, Policy: always}
	up         = remains(Up)
)

func TestVerdictsOnAPart(t *testing.T) {
	t.Parallel()
	const s, m = time.Second, time.Minute
	type span = [2]time.Duration
	for what, c := range map[string]struct {
		story
		// The story's actions and standings must end with these. Empty actions mean that there must be none. Each
		// action takes one tick, which adds 50 ms to many times.
		actions, standings string
	}{
		// The pause is the policy's delay of 100 ms.
		"one crash": {
			story:   story{app: endsAfter(m, forever), settings: restarting, lasts: 5 * m},
			actions: "app 1m0.1s", standings: "serving starting serving",
		},
		// The pause is plainDelay.
		"one crash without a policy": {
			story:   story{app: endsAfter(m, forever), settings: unit, lasts: 5 * m},
			actions: "app 1m1s", standings: "serving starting serving",
		},
		"its own delay": {
			story:   story{app: endsAfter(m, forever), settings: Part{Unit: true, Policy: Policy{Restarts: true, Delay: 20 * s}}, lasts: 5 * m},
			actions: "app 1m20s", standings: "serving starting serving",
		},
		// The delay is cut to maxDelay.
		"a delay of a day": {
			story:   story{app: endsAfter(m, forever), settings: Part{Unit: true, Policy: Policy{Restarts: true, Delay: forever}}, lasts: 5 * m},
			actions: "app 2m0s", standings: "serving starting serving",
		},
		// The pauses are 100 and 200 ms, around a run of 1 s.
		"two crashes, and recovery": {
			story:   story{app: endsAfter(m, s, forever), settings: restarting, lasts: 5 * m},
			actions: "app 1m1.3s", standings: "serving starting serving failing serving",
		},
		// The backoff doubles from 100 ms to 5 s. The eighth end is the first one beyond minLoop.
		"a crash loop": {
			story:   story{app: endsAfter(m, 0), settings: restarting, lasts: 5 * m},
			actions: "app 1m11.6s, escalate 1m11.65s", standings: "serving starting failing",
		},
		// The pauses are 1, 1, 1, 1, 1.6, 3.2 and 5 s, so the eighth end is the first one beyond minLoop.
		"a crash loop without a policy": {
			story:   story{app: endsAfter(0), settings: unit, lasts: 5 * m},
			actions: "escalate 14.2s", standings: "starting failing",
		},
		// A lone part has nothing to wait for, and so gets no startGrace.
		"a crash loop of the only part": {
			story:   story{app: endsAfter(0), settings: restarting, lasts: 5 * m},
			actions: "escalate 11.7s", standings: "starting failing",
		},
		// The loop is tolerated, so the backoff goes on to 10, 20, 40 and 60 s.
		"a crash loop beside parts that work": {
			story:   story{app: endsAfter(0), db: up, retried: true, settings: restarting, lasts: 5 * m},
			actions: "app 46.8s, app 1m26.85s, app 2m26.9s, app 3m26.95s, app 4m27s", standings: "starting failing",
		},
		// The part is still retried after two hours, and the run has not ended.
		"such a loop in the first run": {
			story:   story{app: endsAfter(m, 0), db: up, settings: restarting, lasts: 2 * time.Hour},
			actions: "app 1h59m32.65s", standings: "serving starting failing",
		},
		// The check fails from 10 minutes on, and the third failure comes 20 s after the first.
		"such a loop until the check fails": {
			story:   story{app: endsAfter(0), db: up, answers: 10 * m, settings: restarting, lasts: time.Hour},
			actions: "escalate 10m25.35s", standings: "starting failing",
		},
		// The failing check is excused until the other part has used up its startGrace.
		"such a loop beside a slow start": {
			story:   story{app: endsAfter(0), db: remains(Changing), answers: tick, retried: true, settings: restarting, lasts: time.Hour},
			actions: "escalate 2m2.3s", standings: "starting failing",
		},
		"such a loop until a repair": {
			story:   story{app: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 11*m, forever), db: up, retried: true, settings: restarting, lasts: 20 * m},
			actions: "app 46.8s, app 11m46.9s", standings: "starting failing serving starting serving",
		},
		// No run reaches forgetFailuresAfter, so the fourth crash is beyond maxPartRestarts.
		"a crash each minute": {
			story:   story{app: endsAfter(m), settings: restarting, lasts: 10 * m},
			actions: "app 3m0.3s, escalate 4m0.3s", standings: "serving failing",
		},
		// Each run is longer than forgetFailuresAfter, so the crashes never add up.
		"a crash each quarter of an hour": {
			story:   story{app: endsAfter(15 * m), settings: restarting, lasts: 80 * m},
			actions: "app 1h15m0.5s", standings: "serving starting serving",
		},
		// A clean end after a steady run clears the count, so the sixth end still restarts only the part.
		"it restarts itself by ending": {
			story:   story{app: endsAfter(20 * s), settings: Part{Unit: true, Policy: always, Exit: Success}, lasts: 130 * s},
			actions: "app 2m0.6s", standings: "serving starting serving starting serving",
		},
		"it waits for another part, and crashes later": {
			story:   story{app: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 5*m, forever), db: up, settings: restarting, lasts: 9 * m},
			actions: "app 5m21.85s", standings: "starting serving starting serving",
		},
		"a round of work each hour": {
			story:   story{app: endsAfter(s), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true, Delay: time.Hour}, Exit: Success}, lasts: 150 * m},
			actions: "app 1h0m1s, app 2h0m2s", standings: "serving",
		},
		"short rounds of work": {
			story:   story{app: endsAfter(4 * s), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true, Delay: s}, Exit: Success}, lasts: 5 * m},
			actions: "app 4m55s, app 5m0s", standings: "serving",
		},
		// A round of work that takes no time and has no delay is a crash loop.
		"it ends with success at once": {
			story:   story{app: endsAfter(0), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true}, Exit: Success}, lasts: 5 * m},
			actions: "escalate 11.7s", standings: "starting failing",
		},
		// The ends are excused for startGrace, and the first one after that ends the run.
		"it waits in vain": {
			story:   story{app: endsAfter(0), db: endsAfter(0), settings: restarting, lasts: 5 * m},
			actions: "escalate 2m2.8s", standings: "starting failing",
		},
		"a slow start": {
			story:     story{app: once(Unhealthy, 0, 110*s), lasts: 5 * m},
			standings: "starting serving",
		},
		"never healthy": {
			story:     story{app: remains(Unhealthy), lasts: 20 * m},
			standings: "starting serving",
		},
		"healthy, and never again": {
			story:   story{app: unhealthyAfter(m), lasts: 20 * m},
			actions: "app 1m1s", standings: "serving failing serving",
		},
		// Each start gets startGrace, so the fourth end comes after 8 minutes.
		"never in its network": {
			story:   story{app: remains(Stranded), lasts: 20 * m},
			actions: "escalate 8m3.2s", standings: "starting failing",
		},
		"healthy, then not": {
			story:   story{app: once(Unhealthy, 5*s, forever), lasts: m},
			actions: "app 6s", standings: "serving failing serving",
		},
		"a failed migration": {
			story:     story{app: once(Ended, m, forever), settings: Part{Loose: true, Work: Awaited}, lasts: 2 * time.Hour},
			standings: "serving failing",
		},
		"a backup": {
			story:     story{app: once(Stopped, m, 50*m), lasts: 2 * time.Hour},
			standings: "serving starting serving",
		},
		"a backup that forgets the start": {
			story:     story{app: once(Stopped, m, forever), lasts: 2 * time.Hour},
			standings: "serving starting",
		},
		"stopped by edgeraft": {
			story:   story{app: once(Interrupted, m, forever), settings: unit, lasts: 2 * m},
			actions: "app 1m1s", standings: "serving starting serving",
		},
		// The service moves after unitStopGrace.
		"stopped by a person": {
			story:   story{app: once(Stopped, m, forever), settings: unit, lasts: 2 * m},
			actions: "hand over 1m1s", standings: "serving starting",
		},
		"stopped and started by a script": {
			story:     story{app: once(Stopped, m, m+s/2), settings: unit, lasts: 2 * m},
			standings: "serving starting serving",
		},
		"stopped by a package": {
			story:   story{app: once(Stopped, m, forever), packages: span{0, 3 * m}, settings: unit, lasts: 5 * m},
			actions: "app 3m0s", standings: "serving starting serving",
		},
		// The service moves packageGrace after the stop.
		"stopped by a package that hangs": {
			story:   story{app: once(Stopped, m, forever), packages: span{0, forever}, settings: unit, lasts: 20 * m},
			actions: "hand over 11m0s", standings: "serving starting",
		},
		"stopped by a person, who is awaited": {
			story:     story{app: once(Stopped, m, 90*m), waits: true, settings: unit, lasts: 2 * time.Hour},
			standings: "serving starting serving",
		},
		"stopped by a person, who then installs a package": {
			story:     story{app: once(Stopped, m, forever), waits: true, packages: span{2 * m, 3 * m}, settings: unit, lasts: 20 * m},
			standings: "serving starting",
		},
		"stopped by a package, and no person is awaited": {
			story:   story{app: once(Stopped, m, forever), waits: true, packages: span{0, 3 * m}, settings: unit, lasts: 5 * m},
			actions: "app 3m0s", standings: "serving starting serving",
		},
		"a container that a person is to start": {
			story:     story{app: once(Stopped, m, forever), waits: true, lasts: 2 * time.Hour},
			standings: "serving starting",
		},
		"docker compose down": {
			story:     story{app: once(Absent, m, forever), lasts: 2 * time.Hour},
			standings: "serving starting",
		},
		// The crashes are excused while the other part waits, so the part is only restarted.
		"it needs a part that a person has stopped": {
			story:   story{app: endsAfter(m, 0), db: once(Stopped, m, forever), waits: true, settings: unit, lasts: 80 * s},
			actions: "app 1m19.15s", standings: "serving starting",
		},
		"a long migration after docker compose up": {
			story:     story{app: once(Unhealthy, 0, 30*m), settings: Part{Loose: true}, lasts: 40 * m},
			standings: "starting serving",
		},
		"made by hand, healthy, then not": {
			story:   story{app: once(Unhealthy, 5*m, forever), settings: Part{Loose: true}, lasts: 6 * m},
			actions: "app 5m1s", standings: "serving failing serving",
		},
		"a crash loop beside a unit without a process": {
			story:   story{app: endsAfter(0), db: remains(Idle), retried: true, settings: restarting, lasts: 5 * m},
			actions: "app 4m27s", standings: "starting failing",
		},
		"two crash loops": {
			story:   story{app: endsAfter(0), db: endsAfter(0), retried: true, settings: restarting, lasts: 5 * m},
			actions: "escalate 11.7s", standings: "starting failing",
		},
		"a crash loop beside a part that starts": {
			story:   story{app: endsAfter(0), db: remains(Changing), retried: true, settings: restarting, lasts: 5 * m},
			actions: "app 4m27s", standings: "starting failing",
		},
		// The pauses double from 1 s to 60 s, so the first try after the repair is at 123 s.
		"it cannot start until a repair": {
			story:   story{app: up, db: up, refuses: span{0, 2 * m}, lasts: 5 * m},
			actions: "app 2m3.35s", standings: "failing serving",
		},
		// The check fails from 5 minutes on, and the third failure comes 20 s after the first.
		"it cannot start, and the check fails": {
			story:   story{app: up, db: up, refuses: span{0, forever}, answers: 5 * m, lasts: time.Hour},
			actions: "escalate 5m21.7s", standings: "failing",
		},
		"it cannot start, and nothing else runs": {
			story:   story{app: up, refuses: span{0, forever}, retried: true, lasts: m},
			actions: "end 50ms", standings: "failing",
		},
		// The refused restart counts as a further end, and is repeated after plainDelay.
		"one restart is refused": {
			story:   story{app: endsAfter(m, forever), refuses: span{m, m + 2*s}, lasts: 5 * m},
			actions: "app 1m1s, app 1m2.05s", standings: "failing serving",
		},
		"no answer": {
			story:     story{app: once(Unknown, m, forever), settings: unit, lasts: time.Hour},
			standings: "starting serving",
		},
		"no answer, and no life": {
			story:   story{app: once(Unknown, m, forever), empty: true, settings: unit, lasts: time.Hour},
			actions: "end 1m0s",
		},
		"no answer about a unit that needs no process": {
			story:     story{app: idleThenUnknown, empty: true, settings: unit, lasts: time.Hour},
			standings: "starting serving",
		},
	} {
		actions, standings, _ := c.play()
		unwanted := c.actions == "" && actions != ""
		if unwanted || !strings.HasSuffix(actions, c.actions) {
			t.Errorf("%s: the actions are %q, and should end with %q", what, actions, c.actions)
		}
		alarms := strings.Contains(standings, "failing") && !strings.Contains(c.standings, "failing")
		if alarms || !strings.HasSuffix(standings, c.standings) {
			t.Errorf("%s: it is %q, and should end with %q", what, standings, c.standings)
		}
	}
}

func unhealthyAfter(healthy time.Duration) program {
	return func(n int, ran time.Duration) State {
		if n == 0 && ran < healthy {
			return Up
		}
		return Unhealthy
	}
}

func TestContainerThatWasNeverHealthyIsNamed(t *testing.T) {
	t.Parallel()
	for lasts, want := range map[time.Duration][]string{time.Minute: nil, 3 * time.Minute: {"app"}} {
		if _, _, plan := (story{app: remains(Unhealthy), lasts: lasts}).play(); !slices.Equal(plan.NeverHealthy, want) {
			t.Errorf("after %v, the unhealthy parts are %q", lasts, plan.NeverHealthy)
		}
	}
}

func idleThenUnknown(_ int, ran time.Duration) State {
	if ran < time.Minute {
		return Idle
	}
	return Unknown
}

func TestCrashLoopGetsItsGraceOnce(t *testing.T) {
	t.Parallel()
	s := story{app: endsAfter(0), db: endsAfter(0), settings: restarting, lasts: time.Hour}
	// The second run is the restart after a failure, and gets no grace. The third run begins the count again.
	for i, patient := range []bool{true, false, true} {
		_, _, plan := s.play()
		if plan.End == nil || (plan.End.Looped >= startGrace) != patient {
			t.Fatalf("run %d: %+v", i, plan.End)
		}
		s.retried = Decide(Facts{Role: Down}, plan.Memory).Memory.Retried
	}
}

func TestStopInACrashLoopIsNamed(t *testing.T) {
	t.Parallel()
	app := func(n int, _ time.Duration) State {
		if n < 3 {
			return Ended
		}
		return Stopped
	}
	_, _, plan := story{app: app, lasts: time.Minute}.play()
	if !strings.Contains(plan.Status.Detail, "was stopped") || !plan.Status.AwaitsPerson {
		t.Errorf("%+v", plan.Status)
	}
}

func TestNoPauseWhileAPartStarts(t *testing.T) {
	t.Parallel()
	for state, want := range map[State]bool{Up: false, Changing: true, Stopped: false} {
		if _, _, plan := (story{app: remains(state), lasts: time.Second}).play(); plan.PartsChanging != want {
			t.Errorf("in the state %d, Changing is %t", state, plan.PartsChanging)
		}
	}
}

func TestStartAwaitsTheRecordWhichIsSentOnce(t *testing.T) {
	t.Parallel()
	job := Part{Key: "job", Name: "job", Work: Awaited, State: Created}
	f := Facts{Now: time.Hour, Role: Holding, Token: 1, Cluster: &Cluster{}, Parts: []Part{job}}
	m := Memory{Record: Record{Unfinished: true}, ThisBoot: ThisBoot{Stage: Open}}
	sent := Decide(f, m)
	if len(sent.Actions) != 1 || sent.Actions[0].Verb != Publish {
		t.Fatalf("at first, the actions are %+v", sent.Actions)
	}
	f.Results = []Result{{Action: sent.Actions[0]}}
	if answered := Decide(f, sent.Memory); len(answered.Actions) > 0 {
		t.Errorf("after the answer, the actions are %+v", answered.Actions)
	}
	f.Cluster = &Cluster{Record: m.Record}
	if known := Decide(f, sent.Memory); len(known.Actions) != 1 || known.Actions[0].Verb != Start {
		t.Errorf("with the new definition, the actions are %+v", known.Actions)
	}
}
