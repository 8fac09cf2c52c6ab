package systemd

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
)

// At boot, systemd starts the dependents before this device has the lock. Their starts are made up once, in the first run of
// the service since the boot. Only then is it known that each earlier start was without the service.

// outcome is what has become of the last start of a unit that is down.
type outcome int

const (
	settled     outcome = iota // it has done its work, was stopped, or has failed although it had the service
	neverBegan                 // systemd keeps no other trace of a start that it has refused for a dependency
	skipped                    // by a condition
	failedEarly                // it began before the service was up
)

// lastStart has its times in microseconds since the boot, and 0 for what has not happened.
type lastStart struct {
	began, leftActive, exited uint64
	failed, skipped           bool
}

func (l lastStart) outcome(serviceUp uint64) outcome {
	// A stop may leave a unit failed, too. But then the unit ceases to be active before its process ends.
	stopped := l.began <= l.leftActive && l.leftActive < l.exited
	switch {
	case l.skipped:
		return skipped
	case l.began == 0:
		return neverBegan
	case stopped || !l.failed:
		return settled
	case l.began < serviceUp:
		return failedEarly
	}
	return settled
}

func lastStartOf(unit state, p *properties) lastStart {
	at := func(kind, event string) uint64 { return property[uint64](p, kind, event+"TimestampMonotonic") }
	l := lastStart{began: at("Unit", "InactiveExit"), leftActive: at("Unit", "ActiveExit"), failed: unit.Active == "failed"}
	l.skipped = at("Unit", "Condition") != 0 && !property[bool](p, "Unit", "ConditionResult")
	if filepath.Ext(unit.Name) == ".service" {
		l.exited = at("Service", "ExecMainExit")
		l.skipped = l.skipped || property[string](p, "Service", "Result") == "exec-condition"
	}
	return l
}

// serviceRun is the present run of the service on this device.
type serviceRun struct {
	since uint64 // 0 unless all its units are active
	first bool   // since the boot
	fresh bool   // no earlier look has seen it
}

// owes reports whether the run makes up for a start. A client may take its time to give up.
func (r serviceRun) owes(last outcome) bool {
	if !r.first || last == settled {
		return false
	}
	return r.fresh || last == failedEarly
}

// rearms reports whether the run starts the failed triggers of a unit. A path unit fails if its job is skipped too often.
func (r serviceRun) rearms(last outcome) bool {
	if last == skipped {
		return r.fresh
	}
	return r.owes(last)
}

// makeUpStarts starts the dependents that have lost their start for want of the service. It takes and returns the
// start of the service for which that is done. Their failure is not that of the service.
func (s *dependentSearch) makeUpStarts(ctx context.Context, all []Dependent, done uint64) uint64 {
	run := s.presentRun(ctx)
	if run.since == 0 {
		return done
	}
	run.fresh = run.since != done
	for _, jobs := range []bool{false, true} { // a job that a program pulls in must not run twice
		for _, d := range all {
			if d.Enabled && d.Job == jobs {
				s.makeUp(ctx, d, run)
			}
		}
	}
	if s.err != nil {
		return done
	}
	return run.since
}

func (s *dependentSearch) presentRun(ctx context.Context) serviceRun {
	run := serviceRun{first: true}
	for _, name := range s.spec.Units {
		unit, p := s.load(ctx, name)
		if unit.Active != "active" || unit.Job != 0 {
			return serviceRun{}
		}
		run.since = max(run.since, property[uint64](p, "Unit", "ActiveEnterTimestampMonotonic"))
		run.first = run.first && property[uint64](p, "Unit", "ActiveExitTimestampMonotonic") == 0
	}
	return run
}

func (s *dependentSearch) makeUp(ctx context.Context, d Dependent, run serviceRun) {
	if gated(d.Name) || strings.Contains(d.Name, "@.") {
		return
	}
	unit, p := s.load(ctx, d.Name)
	if !unit.down() || unit.Job != 0 {
		return
	}
	last := lastStartOf(unit, p).outcome(run.since)
	if run.owes(last) && s.isDue(ctx, d, p, last) {
		s.start(ctx, d.Name)
	}
	if !run.rearms(last) {
		return
	}
	for _, name := range d.Triggers {
		if trigger, _ := s.load(ctx, name); trigger.Active == "failed" {
			(&Unit{Manager: s.manager, Name: d.Name}).resetFailed(ctx) // its limit on starts would fail the trigger again
			s.start(ctx, name)
		}
	}
}

func (s *dependentSearch) start(ctx context.Context, name string) {
	if s.err == nil {
		_, _ = (&Unit{Manager: s.manager, Name: name}).enqueue(ctx, "StartUnit") // a refusal protects a person's stop
		s.started = append(s.started, name)
	}
}

// calendarTimer is a row of TimersCalendar.
type calendarTimer struct {
	Base, Expression string
	Next             uint64
}

// isDue reports whether a target or a trigger of this device has asked for the start, and still stands.
func (s *dependentSearch) isDue(ctx context.Context, d Dependent, p *properties, last outcome) (due bool) {
	for _, name := range slices.Concat(d.Triggers, property[[]string](p, "Unit", "WantedBy"), property[[]string](p, "Unit", "RequiredBy")) {
		starter, its := s.load(ctx, name)
		if starter.down() && starter.JobType != "start" {
			continue
		}
		switch filepath.Ext(name) {
		case ".target":
			due = true
		case ".path":
			due = due || last != neverBegan
		case ".timer":
			if d.Job && len(property[[]calendarTimer](its, "Timer", "TimersCalendar")) > 0 {
				return false // the holder of that time has run it
			}
			due = due || property[uint64](its, "Timer", "LastTriggerUSecMonotonic") != 0
		}
	}
	return due
}
