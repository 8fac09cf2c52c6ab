package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/idle"
)

const (
	commandGuard = "service-guard"
	// fenceTimeout is below TimeoutStopSec= of the supervisor's unit.
	fenceTimeout = 4 * time.Second
)

// commands has the processes that belong to a service. People do not type them.
var commands = map[string]func(name string) error{
	systemd.CommandSupervise: supervise,
	systemd.CommandGate:      passGate,
	systemd.CommandFence:     fenceOff,
	commandGuard:             guard,
}

// IsCommand reports whether a process with these arguments must call Main.
func IsCommand(args []string) bool { return len(args) == 3 && commands[args[1]] != nil }

// Main runs one of the processes of a service, and returns its exit code.
func Main(args []string) int {
	err := lock.CheckName(args[2])
	if err == nil {
		err = commands[args[1]](args[2])
	}
	if err == nil {
		return 0
	}
	logf("%v", err)
	if errors.Is(err, reconcile.ErrHandedOver) {
		return systemd.ExitHalted
	}
	return 1
}

func logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func supervise(name string) error {
	if presence, err := fence.GateOf(name).Supervise(); err != nil {
		logf("the guard may end the service before this supervisor continues it: %v", err)
	} else {
		defer presence.Close()
	}
	idle.Tune()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	w, err := openWorkload(name)
	if err != nil {
		return err
	}
	if err := failover.Root("").HideAccepted(name); err != nil {
		logf("all users may read the definition with its check: %v", err)
	}
	if w.ungated != nil {
		logf("after the loss of its lease, the packets of the service cannot be dropped: %v", w.ungated)
	}
	go w.guard.keep()
	return newSupervisor(w).run(ctx)
}

// passGate is the ExecCondition= of a unit.
func passGate(name string) error {
	if !fence.GateOf(name).Passable() {
		return fmt.Errorf("this device does not hold %s; see: edgeraft service status %[1]s", name)
	}
	return nil
}

// fenceOff is the ExecStopPost= of the supervisor. It kills before it reads anything from the card. After a
// timeout of the supervisor's stop, no other one follows.
func fenceOff(name string) error {
	gate := fence.GateOf(name)
	slice, err := fence.SliceOf(name)
	if err != nil {
		return gate.Revoke() // without a slice there is no process
	}
	if os.Getenv("SERVICE_RESULT") != "timeout" && fence.HandToGuard(gate, slice) {
		return nil
	}
	mightSurvive := gate.Survivor() != nil && !slice.Empty()
	_ = gate.Revoke() // clear repeats it
	slice.Kill()
	if mightSurvive {
		logf("no guard has taken the service over from its supervisor, so it is killed")
	}
	ctx, cancel := context.WithTimeout(context.Background(), fenceTimeout)
	defer cancel()
	w, err := openWorkload(name)
	if err != nil {
		return errors.Join(err, slice.Clear(ctx))
	}
	return w.clear(ctx)
}

func guard(name string) error {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	slice, err := fence.SliceOf(name)
	if err != nil {
		return err
	}
	return fence.Guard(fence.GateOf(name), slice, syscall.Stdin)
}
