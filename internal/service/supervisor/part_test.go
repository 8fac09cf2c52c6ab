package supervisor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const (
	step    = 50 * time.Millisecond
	forever = 24 * time.Hour
)

var (
	always = service.RestartPolicy{Restarts: true, Delay: 100 * time.Millisecond}

	actionNames   = map[action]string{restartPart: "restart", restartService: "all", escalate: "escalate", handOver: "hand over"}
	standingNames = map[standing]string{serving: "serving", starting: "starting", failing: "failing"}
)

// program returns the phase of a part in its nth run, which has lasted for ran.
type program func(n int, ran time.Duration) service.Phase

// endsAfter runs for each of these times in turn, and then always for the last one.
func endsAfter(runs ...time.Duration) program {
	return func(n int, ran time.Duration) service.Phase {
		if ran < runs[min(n, len(runs)-1)] {
			return service.Up
		}
		return service.Ended
	}
}

// once has a phase between two times of its first run, and is otherwise up.
func once(phase service.Phase, from, to time.Duration) program {
	return func(n int, ran time.Duration) service.Phase {
		if n == 0 && ran >= from && ran < to {
			return phase
		}
		return service.Up
	}
}

type story struct {
	program  program
	policy   service.RestartPolicy
	clean    bool
	settles  bool          // the service has other parts
	upgrades time.Duration // packages change until then
	alone    time.Duration // until then, a restart of the service is futile
	lasts    time.Duration
	byHand   bool
	waits    bool          // with --on-stop wait
	attended time.Duration // until then, another part waits for a person
	installs time.Duration // packages change for a minute from then on
}

// play returns the actions with their times, and the changes of the standing.
func (s story) play() (actions, standings string) {
	zero := time.Now()
	p := newPart(zero)
	var n int
	var began time.Duration
	var did, stood []string
	for at := time.Duration(0); at <= s.lasts; at += step {
		c := service.Condition{Phase: s.program(n, at-began), Policy: s.policy, Clean: s.clean, ByHand: s.byHand}
		v := p.judge(c, circumstances{
			now: zero.Add(at), settling: s.settles && at < startGrace, waits: s.waits, attended: at < s.attended,
			packagesChanging: func() bool {
				return at < s.upgrades || (s.installs != 0 && at >= s.installs && at < s.installs+time.Minute)
			},
			futile: func() bool { return at < s.alone },
		})
		if name := standingNames[v.standing]; len(stood) == 0 || stood[len(stood)-1] != name {
			stood = append(stood, name)
		}
		if v.action != leave {
			did = append(did, fmt.Sprint(actionNames[v.action], " ", at))
		}
		if v.action > restartPart {
			break
		}
		if v.action == restartPart {
			n++
			began = at
		}
	}
	return strings.Join(did, ", "), strings.Join(stood, " ")
}

func TestVerdictsOnAPart(t *testing.T) {
	testenv.Slow(t)
	const s, m = time.Second, time.Minute
	sick := func(int, time.Duration) service.Phase { return service.Unhealthy }
	for what, c := range map[string]struct {
		story
		actions, standings string // the ends of them
	}{
		"one crash": {story{program: endsAfter(m, forever), policy: always, lasts: 5 * m},
			"restart 1m0.1s", "serving starting serving"},
		"one crash without a policy": {story{program: endsAfter(m, forever), lasts: 5 * m},
			"restart 1m1s", "serving starting serving"},
		"its own delay": {story{program: endsAfter(m, forever), policy: service.RestartPolicy{Restarts: true, Delay: 20 * s}, lasts: 5 * m},
			"restart 1m20s", "serving starting serving"},
		"a delay of a day": {story{program: endsAfter(m, forever), policy: service.RestartPolicy{Restarts: true, Delay: forever}, lasts: 5 * m},
			"restart 2m0s", "serving starting serving"},
		"two crashes, and recovery": {story{program: endsAfter(m, s, forever), policy: always, lasts: 5 * m},
			"restart 1m1.3s", "serving starting serving failing serving"},
		"a crash loop": {story{program: endsAfter(m, 0), policy: always, settles: true, lasts: 5 * m},
			"restart 1m11.6s, escalate 1m11.65s", "serving starting failing"},
		"a crash loop without a policy": {story{program: endsAfter(0), settles: true, lasts: 5 * m},
			"escalate 14.15s", "starting failing"},
		"a crash loop of the only part": {story{program: endsAfter(0), policy: always, lasts: 5 * m},
			"escalate 11.65s", "starting failing"},
		"a crash loop beside parts that work": {story{program: endsAfter(0), policy: always, alone: forever, lasts: 5 * m},
			"restart 46.75s, restart 1m26.8s, restart 2m26.85s, restart 3m26.9s, restart 4m26.95s", "starting failing"},
		"such a loop until a standby comes": {story{program: endsAfter(0), policy: always, alone: 3 * m, lasts: 5 * m},
			"restart 3m26.9s, escalate 3m26.95s", "starting failing"},
		"such a loop until a repair": {story{program: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 11*m, forever), policy: always, alone: forever, lasts: 20 * m},
			"restart 46.75s, restart 11m46.85s", "starting failing serving starting serving"},
		"a crash each minute": {story{program: endsAfter(m), policy: always, lasts: 10 * m},
			"restart 3m0.3s, escalate 4m0.3s", "serving failing"},
		"a crash each quarter of an hour": {story{program: endsAfter(15 * m), policy: always, lasts: 80 * m},
			"restart 1h15m0.5s", "serving starting serving"},
		"it restarts itself by ending": {story{program: endsAfter(20 * s), policy: always, clean: true, lasts: 130 * s},
			"restart 2m0.6s", "serving starting serving starting serving"},
		"it waits for another part, and crashes later": {story{program: endsAfter(0, 0, 0, 0, 0, 0, 0, 0, 0, 5*m, forever), policy: always, settles: true, lasts: 9 * m},
			"restart 5m21.8s", "starting serving starting serving"},
		"a round of work each hour": {story{program: endsAfter(s), policy: service.RestartPolicy{Restarts: true, Always: true, Delay: time.Hour}, clean: true, lasts: 150 * m},
			"restart 1h0m1s, restart 2h0m2s", "serving"},
		"short rounds of work": {story{program: endsAfter(4 * s), policy: service.RestartPolicy{Restarts: true, Always: true, Delay: s}, clean: true, lasts: 5 * m},
			"restart 4m55s, restart 5m0s", "serving"},
		"it ends with success at once": {story{program: endsAfter(0), policy: service.RestartPolicy{Restarts: true, Always: true}, clean: true, lasts: 5 * m},
			"escalate 11.65s", "starting failing"},
		"it waits in vain": {story{program: endsAfter(0), policy: always, settles: true, lasts: 5 * m},
			"escalate 2m2.75s", "starting failing"},
		"a slow start": {story{program: once(service.Unhealthy, 0, 110*s), lasts: 5 * m},
			"", "starting serving"},
		"never healthy": {story{program: sick, lasts: 20 * m},
			"escalate 8m3s", "starting failing"},
		"healthy, then not": {story{program: once(service.Unhealthy, 5*s, forever), lasts: m},
			"restart 6s", "serving failing serving"},
		"a failed migration": {story{program: once(service.Aborted, m, forever), byHand: true, lasts: 2 * time.Hour},
			"", "serving starting failing"},
		"a backup": {story{program: once(service.Suspended, m, 50*m), lasts: 2 * time.Hour},
			"", "serving starting serving"},
		"a backup that forgets the start": {story{program: once(service.Suspended, m, forever), lasts: 2 * time.Hour},
			"restart 1h1m0s", "serving starting serving"},
		"stopped by edgeraft": {story{program: once(service.Interrupted, m, forever), lasts: 2 * m},
			"restart 1m1s", "serving starting serving"},
		"stopped by a person": {story{program: once(service.Halted, m, forever), lasts: 2 * m},
			"hand over 1m1s", "serving starting"},
		"stopped and started by a script": {story{program: once(service.Halted, m, m+s/2), lasts: 2 * m},
			"", "serving starting serving"},
		"stopped by a package": {story{program: once(service.Halted, m, forever), upgrades: 3 * m, lasts: 5 * m},
			"restart 3m0s", "serving starting serving"},
		"stopped by a package that hangs": {story{program: once(service.Halted, m, forever), upgrades: forever, lasts: 20 * m},
			"hand over 11m0s", "serving starting"},
		"stopped by a person, who is awaited": {story{program: once(service.Halted, m, 90*m), waits: true, lasts: 2 * time.Hour},
			"", "serving starting serving"},
		"stopped by a person, who then installs a package": {story{program: once(service.Halted, m, forever), waits: true, installs: 2 * m, lasts: 20 * m},
			"", "serving starting"},
		"stopped by a package, and no person is awaited": {story{program: once(service.Halted, m, forever), waits: true, upgrades: 3 * m, lasts: 5 * m},
			"restart 3m0s", "serving starting serving"},
		"a container that a person is to start": {story{program: once(service.Suspended, m, forever), waits: true, lasts: 2 * time.Hour},
			"", "serving starting"},
		"docker compose down": {story{program: once(service.Removed, m, forever), lasts: 2 * time.Hour},
			"", "serving starting"},
		"it needs a part that a person has stopped": {story{program: endsAfter(m, 0), attended: forever, lasts: 80 * s},
			"restart 1m19.15s", "serving starting"},
		"a long migration after docker compose up": {story{program: once(service.Unhealthy, 0, 30*m), byHand: true, lasts: 40 * m},
			"", "starting serving"},
		"made by hand, healthy, then not": {story{program: once(service.Unhealthy, 5*m, forever), byHand: true, lasts: 6 * m},
			"restart 5m1s", "serving failing serving"},
		"gone": {story{program: once(service.Failed, m, forever), lasts: 2 * m},
			"all 1m1s", "serving starting failing"},
	} {
		actions, standings := c.play()
		if !strings.HasSuffix(actions, c.actions) || (c.actions == "" && actions != "") {
			t.Errorf("%s: the actions are %q, and should end with %q", what, actions, c.actions)
		}
		if !strings.HasSuffix(standings, c.standings) || (strings.Contains(standings, "failing") && !strings.Contains(c.standings, "failing")) {
			t.Errorf("%s: it is %q, and should end with %q", what, standings, c.standings)
		}
	}
}

func TestStopInACrashLoopIsNamed(t *testing.T) {
	m := circumstances{now: time.Now()}
	p := newPart(m.now)
	p.trouble = failing
	p.cause = "it has crashed"
	if v := p.judge(service.Condition{Phase: service.Suspended, Detail: "it waits"}, m); v.detail != "it waits" || v.action != leave {
		t.Errorf("%+v", v)
	}
}
