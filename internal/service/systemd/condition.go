package systemd

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const journalTimeout = 2 * time.Second

// Values of ExecMainCode, from waitid(2).
const (
	codeExited = 1
	codeKilled = 2
	codeDumped = 3
)

// observation has all that decides the phase of a unit. For a unit that runs, only state is filled in.
type observation struct {
	state
	kind         string // Type=
	result       string
	code, status int32         // of the main process
	ran          time.Duration // the main process
	hasProcess   bool
	// restarting: the supervisor has asked for a restart, and has not seen the unit start since.
	restarting bool
	// interrupted: edgeraft has stopped a unit that this one needs, or that unit has crashed.
	interrupted bool
	// blocked: a start would collide with the work on a unit that this one needs.
	blocked bool
}

func (u *Unit) observe(ctx context.Context, s state) (observation, error) {
	seen := observation{state: s, restarting: u.restarting.Load()}
	if !s.down() && !s.crashed() && !s.exited() {
		return seen, nil
	}
	p := u.Manager.properties(ctx, s.Path)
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
	} else if s.down() {
		seen.interrupted, seen.blocked = u.interruption(ctx, s)
	}
	return seen, err
}

// isJob reports whether an active unit whose commands have ended needs no process. Type=forking promises a
// daemon, also in the units that systemd makes of init scripts, which all have RemainAfterExit=yes.
func (s observation) isJob() bool {
	return s.kind == "oneshot" || (s.kind != "forking" && s.code == codeExited && s.ran < service.JobTime)
}

// asksForRestart reports whether the program has ended with one of these codes, as Home Assistant does
// after its button "Restart". The code 1 is that of any failure.
func (s observation) asksForRestart(codes []int32) bool {
	return s.result == "exit-code" && s.code == codeExited && s.status != 1 && slices.Contains(codes, s.status)
}

// phase also returns the words that follow the name of the unit.
func (s observation) phase() (service.Phase, string) {
	switch {
	case s.JobType == "restart" || s.JobType == "stop":
		return service.Changing, "is about to " + s.JobType
	case s.crashed(): // before systemd 254, a job to start it waits for RestartSec=
		return service.Ended, "ended: " + s.failure()
	case s.down() && s.Job != 0, s.Active == "activating", s.Active == "deactivating":
		return service.Changing, "is " + s.Active
	case s.down() && (s.restarting || (s.kind == "oneshot" && s.status != 0)):
		return service.Ended, "did not start: " + s.failure()
	case s.down() && s.interrupted && s.blocked:
		return service.Changing, "waits for a unit that it needs"
	case s.down() && s.interrupted:
		return service.Interrupted, "was stopped with a unit that it needs"
	case s.down():
		return service.Halted, "was stopped"
	case !s.exited() || s.hasProcess:
		return service.Up, ""
	case s.isJob():
		return service.Done, ""
	}
	return service.Ended, "has no process any more"
}

// failure describes the end of a unit.
func (s observation) failure() string {
	byMain := s.result == "success" || s.result == "exit-code" || s.result == "signal" || s.result == "core-dump"
	switch {
	case s.result == "success" && s.down():
		return "a condition or a dependency of the unit is not met"
	case byMain && (s.code == codeKilled || s.code == codeDumped):
		return fmt.Sprintf("signal %d (%v)", s.status, syscall.Signal(s.status))
	case s.result == "success" || (s.result == "exit-code" && s.status != 0):
		return fmt.Sprintf("exit code %d", s.status)
	}
	return s.result
}

// Conditions implements service.Resource.
func (u *Unit) Conditions(ctx context.Context) ([]service.Condition, error) {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return nil, err
	}
	seen, err := u.observe(ctx, s)
	if err != nil {
		return nil, err
	}
	if !s.down() && s.JobType != "restart" {
		u.restarting.Store(false)
	}
	phase, words := seen.phase()
	c := service.Condition{Part: u.Name, Phase: phase, Detail: u.Name + " " + words, Restart: u.restartAlone, LastWords: u.lastWords}
	switch phase {
	case service.Ended:
		c.Clean = s.crashed() && (seen.result == "success" || seen.asksForRestart(u.restartCodes(ctx, s)))
		c.Policy = u.policy(ctx, s)
	case service.Up, service.Done:
		markOf(u.Name).expire()
	}
	return []service.Condition{c}, nil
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

// lastWords returns "" without a journal.
func (u *Unit) lastWords(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return ""
	}
	invocation := property[[]byte](u.Manager.properties(ctx, s.Path), "Unit", "InvocationID")
	log, _ := command.Output(ctx, "journalctl", "--quiet", "--lines=1", "--output=cat", "_SYSTEMD_INVOCATION_ID="+hex.EncodeToString(invocation))
	return command.LastLine(log)
}
