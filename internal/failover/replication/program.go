package replication

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

// Program is the program as its wrapper sees it.
type Program interface {
	capture.Program
	// AwaitsPerson and StoppedToMove report the replica.Activity of the same name.
	AwaitsPerson() bool
	StoppedToMove() bool
	// CutShort reports whether the lease loop ends processes of the last run. To systemd and dockerd, that looks like a person's stop.
	CutShort() bool
	// RecordedStart returns the start that systemd or dockerd has recorded, or zero.
	RecordedStart() time.Time
}

// child is the Program of `edgeraft lock`. A person stops it by ending that command.
type child struct{ capture.Program }

func (child) AwaitsPerson() bool       { return false }
func (child) StoppedToMove() bool      { return false }
func (child) CutShort() bool           { return true }
func (child) RecordedStart() time.Time { return time.Time{} }

// reported implements replica.Program. It adds what the lease loop has reported.
type reported struct {
	Program
	reporter *runner.Reporter
}

func (p reported) Standing() replica.Standing {
	state := p.reporter.State()
	return replica.Standing{Fitness: fitnessOf(state), Stopping: state == api.ServiceStopping}
}

func (reported) Returns() bool { return runner.IsRestarting() }

func (p reported) Activity() replica.Activity {
	stopping := p.Standing().Stopping
	ownStop := stopping && p.CutShort()
	switch {
	case !ownStop && p.AwaitsPerson():
		return replica.AwaitsPerson
	case p.StoppedToMove():
		return replica.StoppedToMove
	case stopping:
		return replica.Stopping
	}
	return replica.Running
}

// Started does not rely on the oldest process alone. A command that has prepared the folders has ended, and a container
// that was made by hand counts as part of the program only after a moment.
func (p reported) Started() time.Time {
	oldest := proctree.FirstStart(p.Processes())
	if recorded := p.RecordedStart(); !recorded.IsZero() && recorded.Before(oldest) {
		return recorded
	}
	return oldest
}

// fitnessOf takes the state of the program on this device. One that has failed here still calls for the lock,
// and hands its data over if it fails again.
func fitnessOf(state string) takeover.Fitness {
	if state == "" || state == api.ProgramNotReady {
		return takeover.Pending
	}
	return takeover.Fit
}
