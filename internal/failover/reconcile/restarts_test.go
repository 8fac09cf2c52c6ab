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
		actions, standings string // the ends of them
	}{
		"one crash": {story{app: endsAfter(m, forever), settings: restarting, lasts: 5 * m},
			"app 1m0.1s", "serving starting serving"},
		"one crash without a policy": {story{app: endsAfter(m, forever), settings: unit, lasts: 5 * m},
			"app 1m1s", "serving starting serving"},
		"its own delay": {story{app: endsAfter(m, forever), settings: Part{Unit: true, Policy: Policy{Restarts: true, Delay: 20 * s}}, lasts: 5 * m},
			"app 1m20s", "serving starting serving"},
		"a delay of a day": {story{app: endsAfter(m, forever), settings: Part{Unit: true, Policy: Policy{Restarts: true, Delay: forever}}, lasts: 5 * m},
			"app 2m0s", "serving starting serving"},
		"two crashes, and recovery": {story{app: endsAfter(m, s, forever), settings: restarting, lasts: 5 * m},
			"app 1m1.3s", "serving starting serving failing serving"},
		"a crash loop": {story{app: endsAfter(m, 0), settings: restarting, lasts: 5 * m},
			"app 1m11.6s, escalate 1m11.65s", "serving starting failing"},
		"a crash loop without a policy": {story{app: endsAfter(0), settings: unit, lasts: 5 * m},
			"escalate 14.2s", "starting failing"},
		"a crash loop of the only part": {story{app: endsAfter(0), settings: restarting, lasts: 5 * m},
			"escalate 11.7s", "starting failing"},
		"a crash loop beside parts that work": {story{app: endsAfter(0), db: up, retried: true, settings: restarting, lasts: 5 * m},
			"app 46.8s, app 1m26.85s, app 2m26.9s, app 3m26.95s, app 4m27s", "starting failing"},
		"such a loop in the first run": {story{app: endsAfter(m, 0), db: up, settings: restarting, lasts: 2 * time.Hour},
			"app 1h59m32.65s", "serving starting failing"},
		"such a loop until the check fails": {story{app: endsAfter(0), db: up, answers: 10 * m, settings: restarting, lasts: time.Hour},
			"escalate 10m25.35s", "starting failing"},
		"such a loop beside a slow start": {story{app: endsAfter(0), db: remains(Changing), answers: tick, retried: true, settings: restarting, lasts: time.Hour},
			"escalate 2m2.3s", "starting failing"},
		"such a loop until a repair": {story{app: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 11*m, forever), db: up, retried: true, settings: restarting, lasts: 20 * m},
			"app 46.8s, app 11m46.9s", "starting failing serving starting serving"},
		"a crash each minute": {story{app: endsAfter(m), settings: restarting, lasts: 10 * m},
			"app 3m0.3s, escalate 4m0.3s", "serving failing"},
		"a crash each quarter of an hour": {story{app: endsAfter(15 * m), settings: restarting, lasts: 80 * m},
			"app 1h15m0.5s", "serving starting serving"},
		"it restarts itself by ending": {story{app: endsAfter(20 * s), settings: Part{Unit: true, Policy: always, Exit: Success}, lasts: 130 * s},
			"app 2m0.6s", "serving starting serving starting serving"},
		"it waits for another part, and crashes later": {story{app: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 5*m, forever), db: up, settings: restarting, lasts: 9 * m},
			"app 5m21.85s", "starting serving starting serving"},
		"a round of work each hour": {story{app: endsAfter(s), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true, Delay: time.Hour}, Exit: Success}, lasts: 150 * m},
			"app 1h0m1s, app 2h0m2s", "serving"},
		"short rounds of work": {story{app: endsAfter(4 * s), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true, Delay: s}, Exit: Success}, lasts: 5 * m},
			"app 4m55s, app 5m0s", "serving"},
		"it ends with success at once": {story{app: endsAfter(0), settings: Part{Unit: true, Policy: Policy{Restarts: true, Always: true}, Exit: Success}, lasts: 5 * m},
			"escalate 11.7s", "starting failing"},
		"it waits in vain": {story{app: endsAfter(0), db: endsAfter(0), settings: restarting, lasts: 5 * m},
			"escalate 2m2.8s", "starting failing"},
		"a slow start": {story{app: once(Unhealthy, 0, 110*s), lasts: 5 * m},
			"", "starting serving"},
		"never healthy": {story{app: remains(Unhealthy), lasts: 20 * m},
			"", "starting serving"},
		"healthy, and never again": {story{app: unhealthyAfter(m), lasts: 20 * m},
			"app 1m1s", "serving failing serving"},
		"never in its network": {story{app: remains(Stranded), lasts: 20 * m},
			"escalate 8m3.2s", "starting failing"},
		"healthy, then not": {story{app: once(Unhealthy, 5*s, forever), lasts: m},
			"app 6s", "serving failing serving"},
		"a failed migration": {story{app: once(Ended, m, forever), settings: Part{Loose: true, Work: Awaited}, lasts: 2 * time.Hour},
			"", "serving failing"},
		"a backup": {story{app: once(Stopped, m, 50*m), lasts: 2 * time.Hour},
			"", "serving starting serving"},
		"a backup that forgets the start": {story{app: once(Stopped, m, forever), lasts: 2 * time.Hour},
			"app 1h1m0s", "serving starting serving"},
		"stopped by edgeraft": {story{app: once(Interrupted, m, forever), settings: unit, lasts: 2 * m},
			"app 1m1s", "serving starting serving"},
		"stopped by a person": {story{app: once(Stopped, m, forever), settings: unit, lasts: 2 * m},
			"hand over 1m1s", "serving starting"},
		"stopped and started by a script": {story{app: once(Stopped, m, m+s/2), settings: unit, lasts: 2 * m},
			"", "serving starting serving"},
		"stopped by a package": {story{app: once(Stopped, m, forever), packages: span{0, 3 * m}, settings: unit, lasts: 5 * m},
			"app 3m0s", "serving starting serving"},
		"stopped by a package that hangs": {story{app: once(Stopped, m, forever), packages: span{0, forever}, settings: unit, lasts: 20 * m},
			"hand over 11m0s", "serving starting"},
		"stopped by a person, who is awaited": {story{app: once(Stopped, m, 90*m), waits: true, settings: unit, lasts: 2 * time.Hour},
			"", "serving starting serving"},
		"stopped by a person, who then installs a package": {story{app: once(Stopped, m, forever), waits: true, packages: span{2 * m, 3 * m}, settings: unit, lasts: 20 * m},
			"", "serving starting"},
		"stopped by a package, and no person is awaited": {story{app: once(Stopped, m, forever), waits: true, packages: span{0, 3 * m}, settings: unit, lasts: 5 * m},
			"app 3m0s", "serving starting serving"},
		"a container that a person is to start": {story{app: once(Stopped, m, forever), waits: true, lasts: 2 * time.Hour},
			"", "serving starting"},
		"docker compose down": {story{app: once(Absent, m, forever), lasts: 2 * time.Hour},
			"", "serving starting"},
		"it needs a part that a person has stopped": {story{app: endsAfter(m, 0), db: once(Stopped, m, forever), waits: true, settings: unit, lasts: 80 * s},
			"app 1m19.15s", "serving starting"},
		"a long migration after docker compose up": {story{app: once(Unhealthy, 0, 30*m), settings: Part{Loose: true}, lasts: 40 * m},
			"", "starting serving"},
		"made by hand, healthy, then not": {story{app: once(Unhealthy, 5*m, forever), settings: Part{Loose: true}, lasts: 6 * m},
			"app 5m1s", "serving failing serving"},
		"a crash loop beside a unit without a process": {story{app: endsAfter(0), db: remains(Idle), retried: true, settings: restarting, lasts: 5 * m},
			"app 4m27s", "starting failing"},
		"two crash loops": {story{app: endsAfter(0), db: endsAfter(0), retried: true, settings: restarting, lasts: 5 * m},
			"escalate 11.7s", "starting failing"},
		"a crash loop beside a part that starts": {story{app: endsAfter(0), db: remains(Changing), retried: true, settings: restarting, lasts: 5 * m},
			"app 4m27s", "starting failing"},
		"it cannot start until a repair": {story{app: up, db: up, refuses: span{0, 2 * m}, lasts: 5 * m},
			"app 2m3.35s", "failing serving"},
		"it cannot start, and the check fails": {story{app: up, db: up, refuses: span{0, forever}, answers: 5 * m, lasts: time.Hour},
			"escalate 5m21.7s", "failing"},
		"it cannot start, and nothing else runs": {story{app: up, refuses: span{0, forever}, retried: true, lasts: m},
			"end 50ms", "failing"},
		"one restart is refused": {story{app: endsAfter(m, forever), refuses: span{m, m + 2*s}, lasts: 5 * m},
			"app 1m1s, app 1m2.05s", "failing serving"},
		"no answer": {story{app: once(Unknown, m, forever), settings: unit, lasts: time.Hour},
			"", "starting serving"},
		"no answer, and no life": {story{app: once(Unknown, m, forever), empty: true, settings: unit, lasts: time.Hour},
			"end 1m0s", ""},
		"no answer about a unit that needs no process": {story{app: idleThenUnknown, empty: true, settings: unit, lasts: time.Hour},
			"", "starting serving"},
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
		if _, _, plan := (story{app: remains(Unhealthy), lasts: lasts}).play(); !slices.Equal(plan.Unhealthy, want) {
			t.Errorf("after %v, the unhealthy parts are %q", lasts, plan.Unhealthy)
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
		if _, _, plan := (story{app: remains(state), lasts: time.Second}).play(); plan.Changing != want {
			t.Errorf("in the state %d, Changing is %t", state, plan.Changing)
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
