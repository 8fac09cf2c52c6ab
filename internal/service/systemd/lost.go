package systemd

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
)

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

// makeUpStarts starts the dependents that have lost their start for want of the service. It takes and returns the
// start of the service for which that is done. Their failure is not that of the service.
func (s *dependentSearch) makeUpStarts(ctx context.Context, all []Dependent, done uint64) uint64 {
	up := s.upSince(ctx)
	if up == 0 {
		return done
	}
	for _, jobs := range []bool{false, true} { // a job that a program pulls in must not run twice
		for _, d := range all {
			if d.Enabled && d.Job == jobs {
				s.makeUp(ctx, d, up, up != done)
			}
		}
	}
	if s.err != nil {
		return done
	}
	return up
}

// upSince returns 0 unless all units of the service are active.
func (s *dependentSearch) upSince(ctx context.Context) (since uint64) {
	for _, name := range s.spec.Units {
		unit, p := s.load(ctx, name)
		if unit.Active != "active" || unit.Job != 0 {
			return 0
		}
		since = max(since, property[uint64](p, "Unit", "ActiveEnterTimestampMonotonic"))
	}
	return since
}

func (s *dependentSearch) makeUp(ctx context.Context, d Dependent, up uint64, arrived bool) {
	if gated(d.Name) || strings.Contains(d.Name, "@.") {
		return
	}
	unit, p := s.load(ctx, d.Name)
	if !unit.down() || unit.Job != 0 {
		return
	}
	last := lastStartOf(unit, p).outcome(up)
	if !arrived && last != failedEarly { // a client may take its time to give up
		return
	}
	if last != settled && s.isDue(ctx, d, p, last) {
		s.start(ctx, d.Name)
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
		_ = (&Unit{Manager: s.manager, Name: name}).enqueue(ctx, "StartUnit") // a refusal protects a person's stop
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
