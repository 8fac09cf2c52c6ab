package reconcile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	tick    = 50 * time.Millisecond
	forever = 24 * time.Hour
)

// program returns the state of a part in its nth run, which has lasted for ran.
type program func(n int, ran time.Duration) State

// endsAfter runs for each of these times in turn, and then always for the last one.
func endsAfter(runs ...time.Duration) program {
	return func(n int, ran time.Duration) State {
		if ran < runs[min(n, len(runs)-1)] {
			return Up
		}
		return Ended
	}
}

// once has a state between two times of its first run, and is otherwise up.
func once(state State, from, to time.Duration) program {
	return func(n int, ran time.Duration) State {
		within := ran >= from && ran < to
		if within && n == 0 {
			return state
		}
		return Up
	}
}

func remains(state State) program { return func(int, time.Duration) State { return state } }

// story is one run of a service with the part "app". Each action ends within a tick.
type story struct {
	app      program
	settings Part    // These are the settings of app. A person starts it if it is Loose.
	db       program // This is the program of a unit beside app, or nil.
	lasts    time.Duration

	waits, retried, empty bool
	answers               time.Duration    // The service's --check passes until this time. With 0, it has no check.
	packages, refuses     [2]time.Duration // Between these times apt is at work, or app cannot be started.
}

type actor struct {
	Part
	program program
	runs    int
	starts  int
	began   time.Duration
}

func (a *actor) start(at time.Duration) {
	a.runs++
	a.starts++
	a.began = at
}

// look reports whether the state has changed.
func (a *actor) look(at time.Duration) bool {
	if a.runs == 0 {
		return false
	}
	before := a.State
	if a.State = a.program(a.runs-1, at-a.began); before == Stopped && a.State == Up {
		a.starts++
	}
	if a.Start = strconv.Itoa(a.starts); a.State == Absent {
		a.Container = ""
	}
	return a.State != before
}

func (s story) cast() (all []*actor) {
	if s.db != nil {
		all = append(all, &actor{Part: Part{Key: "db", Name: "db", Unit: true, State: Stopped}, program: s.db})
	}
	app := &actor{Part: s.settings, program: s.app}
	app.Key = "app"
	app.Name = "app"
	app.StateText = "ended"
	if app.State = Stopped; !app.Unit {
		app.State = Created
		app.Container = "c"
	}
	if app.Loose {
		app.start(0)
	}
	return append(all, app)
}

func between(at time.Duration, span [2]time.Duration) bool { return at >= span[0] && at < span[1] }

// play returns the actions after the first starts with their times, the changes of the standing, and the last plan.
func (s story) play() (actions, standings string, plan Plan) {
	cast := s.cast()
	plan.Memory = Memory{ThisBoot: ThisBoot{Stage: Open, Retried: s.retried}, Notes: map[string]Note{}}
	for _, a := range cast {
		plan.Memory.Notes[a.Key] = Note{LastStart: LastStart{StopExplained: true}}
	}
	var did []string
	f := Facts{Role: Holding, Token: 1, OnStopWait: s.waits, HasProcess: !s.empty, HasCheck: s.answers != 0}
	for at := time.Duration(0); at <= s.lasts && plan.End == nil; at += tick {
		f.Now = time.Hour + at
		f.PackagesChanging = between(at, s.packages)
		f.Parts = f.Parts[:0]
		due := plan.Next != 0 && plan.Next <= f.Now
		woken := len(f.Results) > 0 || at%time.Minute == 0
		for _, a := range cast {
			woken = a.look(at) || woken
			f.Parts = append(f.Parts, a.Part)
		}
		if !due && !woken {
			continue
		}
		plan = Decide(f, plan.Memory)
		if name := []string{" serving", " starting", " failing"}[plan.Status.Standing]; !strings.HasSuffix(standings, name) {
			standings += name
		}
		f.Results = nil
		for _, action := range plan.Actions {
			f.Results = append(f.Results, s.act(action, cast, at))
			if at > 0 && action.Verb != Check {
				did = append(did, fmt.Sprint(action.Parts[0].Name, " ", at))
			}
		}
		if plan.End != nil {
			did = append(did, fmt.Sprint(nameOf(*plan.End), " ", at))
		}
	}
	return strings.Join(did, ", "), standings, plan
}

func (s story) act(action Action, cast []*actor, at time.Duration) Result {
	switch {
	case action.Verb == Check && at >= s.answers:
		return Result{Action: action, Err: errors.New("no answer")}
	case action.Verb == Check:
	case action.Parts[0].Name == "db":
		cast[0].start(at)
	case between(at, s.refuses):
		return Result{Action: action, Err: errors.New("app did not start")}
	default:
		cast[len(cast)-1].start(at)
	}
	return Result{Action: action}
}

func nameOf(e Ending) string {
	switch {
	case e.Final:
		return "hand over"
	case e.Restarts > 0:
		return "escalate"
	}
	return "end"
}
