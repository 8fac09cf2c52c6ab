package systemd

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const (
	journalTimeout = 2 * time.Second
	// maxLooks limits the attempts to see a unit that keeps changing.
	maxLooks = 4
)

// Values of ExecMainCode, from waitid(2).
const (
	codeExited = 1
	codeKilled = 2
	codeDumped = 3
)

// observation has all that decides the phase of a unit. For a unit that runs, only state and invocation are filled in.
type observation struct {
	state
	kind         string // Type=
	result       string
	code, status int32         // of the main process
	ran          time.Duration // the main process
	hasProcess   bool
	invocation   string
	admitted     bool // its last start has met the conditions in [Unit]
	// interrupted: edgeraft has stopped a unit that this one needs, or that unit has crashed.
	interrupted bool
	// blocked: a start would collide with the work on a unit that this one needs.
	blocked bool
}

func (u *Unit) observe(ctx context.Context, s state) (observation, error) {
	p := u.Manager.properties(ctx, s.Path)
	marked, isSet := markOf(u.Name).read()
	seen := observation{state: s, invocation: p.invocation()}
	if p.err != nil {
		return seen, fmt.Errorf("ask systemd for %s: %w", u.Name, p.err)
	}
	if isSet && !sameInvocation(marked, seen.invocation) {
		markOf(u.Name).clear() // it would count again when systemd forgets the unit
	}
	if s.down() || s.JobType == "stop" {
		seen.interrupted, seen.blocked = u.interruption(ctx, seen.invocation)
	}
	if ended := s.down() || s.crashed(); !ended && !s.exited() {
		return seen, nil
	}
	seen.admitted = property[bool](p, "Unit", "ConditionResult")
	seen.kind = property[string](p, "Service", "Type")
	seen.result = property[string](p, "Service", "Result")
	seen.code = property[int32](p, "Service", "ExecMainCode")
	seen.status = property[int32](p, "Service", "ExecMainStatus")
	began := property[uint64](p, "Service", "ExecMainStartTimestampMonotonic")
	ended := property[uint64](p, "Service", "ExecMainExitTimestampMonotonic")
	seen.ran = time.Duration(ended-began) * time.Microsecond
	if p.err != nil {
		return seen, fmt.Errorf("ask systemd for %s: %w", u.Name, p.err)
	}
	var err error
	if s.exited() {
		seen.hasProcess, err = u.Manager.hasProcess(ctx, u.Name)
	}
	return seen, err
}

// isJob reports whether an active unit whose commands have ended needs no process. Type=forking promises a
// daemon, also in the units that systemd makes of init scripts, which all have RemainAfterExit=yes.
func (s observation) isJob() bool {
	return s.kind == "oneshot" || (s.kind != "forking" && s.code == codeExited && s.ran < failover.JobTime)
}

// asksForRestart reports whether the program has ended with one of these codes, as Home Assistant does
// after its button "Restart". The code 1 is that of any failure.
func (s observation) asksForRestart(codes []int32) bool {
	return s.result == "exit-code" && s.code == codeExited && s.status != 1 && slices.Contains(codes, s.status)
}

// startFailed is for a unit that is down. After each other failure, the gate's drop-in lets it wait for a restart.
func (s observation) startFailed() bool {
	failedJob := s.kind == "oneshot" && s.status != 0
	return failedJob || s.result == "exec-condition"
}

// stoppedAfterStart is for a unit whose job is done, which systemd also says of a start that it has skipped.
func (s observation) stoppedAfterStart() bool {
	if s.kind == "oneshot" || s.startFailed() {
		return false
	}
	return s.down() && s.admitted
}

// phase also returns the words that follow the name of the unit.
func (s observation) phase() (reconcile.State, string) {
	switch {
	case s.JobType == "stop" && !s.interrupted:
		return reconcile.Stopping, "is about to stop"
	case s.JobType == "restart" || s.JobType == "stop":
		return reconcile.Changing, "is about to " + s.JobType
	case s.crashed(): // before systemd 254, a job to start it waits for RestartSec=
		return reconcile.Ended, "ended: " + s.failure()
	case s.down() && s.Job != 0, s.Active == "activating", s.Active == "deactivating":
		return reconcile.Changing, "is " + s.Active
	case s.down() && s.startFailed():
		return reconcile.Ended, "did not start: " + s.failure()
	case s.blocked:
		return reconcile.Changing, "waits for a unit that it needs"
	case s.interrupted:
		return reconcile.Interrupted, "was stopped with a unit that it needs"
	case s.down():
		return reconcile.Stopped, "was stopped"
	case !s.exited() || s.hasProcess:
		return reconcile.Up, ""
	case s.isJob():
		return reconcile.Idle, ""
	}
	return reconcile.Ended, "has no process any more"
}

func (s observation) exit(restartCodes []int32) reconcile.Exit {
	switch clean := s.result == "success" || s.asksForRestart(restartCodes); {
	case clean && s.crashed():
		return reconcile.Success
	case s.code == codeKilled && s.status == int32(syscall.SIGKILL):
		return reconcile.Killed
	}
	return reconcile.Failure
}

// failure describes the end of a unit.
func (s observation) failure() string {
	byMain := s.result == "success" || s.result == "exit-code" || s.result == "signal" || s.result == "core-dump"
	switch {
	case s.result == "success" && s.down(), s.result == "exec-condition":
		return "a condition or a dependency of the unit is not met"
	case byMain && (s.code == codeKilled || s.code == codeDumped):
		return fmt.Sprintf("signal %d (%v)", s.status, syscall.Signal(s.status))
	case s.result == "success" || (s.result == "exit-code" && s.status != 0):
		return fmt.Sprintf("exit code %d", s.status)
	}
	return s.result
}

// Look returns all that systemd tells of the unit, which leaves out Needs and its Ties. It is safe for concurrent use.
func (u *Unit) Look(ctx context.Context) reconcile.Part {
	part := reconcile.Part{Key: u.Name, Name: u.Name, Unit: true}
	seen, err := u.observeSteady(ctx)
	if err != nil {
		part.StateText = err.Error()
		return part
	}
	part.Start = seen.invocation
	part.State, part.StateText = seen.phase()
	if part.State == reconcile.Stopping && u.stops.Load() > 0 {
		part.State = reconcile.Changing
	}
	if part.State == reconcile.Ended {
		part.Exit = seen.exit(u.restartCodes(ctx, seen.state))
		part.Policy = u.policy(ctx, seen.state)
	}
	return part
}

// Glance is Look for a unit whose stop needs no explanation. systemd forgets a unit that is down, and would read its
// files anew for each question of Look.
func (u *Unit) Glance(ctx context.Context) reconcile.Part {
	var refusal dbus.Error
	unloaded := errors.As(u.Manager.call(ctx, "GetUnit", u.Name).Err, &refusal) && refusal.Name == busName+".NoSuchUnit"
	if _, marked := markOf(u.Name).read(); marked || !unloaded {
		return u.Look(ctx)
	}
	return reconcile.Part{Key: u.Name, Name: u.Name, Unit: true, State: reconcile.Stopped, StateText: "was stopped"}
}

// Ties returns reconcile.Part.PullsIn and RestartsAlong. That takes several calls for each unit on the way.
func (u *Unit) Ties(ctx context.Context) (pulls, takes []string) {
	return u.Manager.reach(ctx, u.Name, startsWith...)[1:], u.Manager.reach(ctx, u.Name, stopsWith...)[1:]
}

// observeSteady does not mix two moments. The state from before a start with the invocation from after it would pass for
// a person's stop.
func (u *Unit) observeSteady(ctx context.Context) (seen observation, err error) {
	s, err := u.Manager.state(ctx, u.Name)
	for looks := 0; err == nil && s != seen.state; looks++ {
		if looks == maxLooks {
			return observation{state: state{Active: "activating"}}, nil
		}
		if seen, err = u.observe(ctx, s); err == nil {
			s, err = u.Manager.state(ctx, u.Name)
		}
	}
	return seen, err
}

// invocation identifies the last start of a unit. It is "" if systemd knows none.
func (p *properties) invocation() string {
	return hex.EncodeToString(property[[]byte](p, "Unit", "InvocationID"))
}

// Idle reports whether the unit is active without a process, so that only its stop commands can undo its
// work. It is false after an error.
func (u *Unit) Idle(ctx context.Context) bool {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil || !s.exited() {
		return false
	}
	seen, err := u.observe(ctx, s)
	return err == nil && !seen.hasProcess && seen.isJob()
}

// LastWords returns the last line that the unit has logged since its last start, or "". It is for root alone.
func (u *Unit) LastWords(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return ""
	}
	invocation := u.Manager.properties(ctx, s.Path).invocation()
	log, _ := command.Output(ctx, "journalctl", "--quiet", "--lines=1", "--output=cat", "_SYSTEMD_INVOCATION_ID="+invocation)
	return command.LastLine(log)
}
