package supervisor

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/service/fence"
	"github.com/edgeraft/edgeraft/internal/service/silence"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/dpkg"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// workload has the resources of a service on this device. It implements runner.Workload.
type workload struct {
	accepted service.Accepted
	gate     fence.Gate
	slice    fence.Slice
	packets  packets
	wait     service.WaitFiles
	ungated  error // why the slice has no packet gate

	guard guardKeeper
	// competesAs is the definition with which this device competes for the lock.
	competesAs atomic.Pointer[service.Spec]

	resources []service.Resource // in the order of their start
	units     []*systemd.Unit
	project   *project // nil without a Compose file

	quotes   quotes
	toldStay sync.Once // that the service stays on a full disk

	changed wakeup.Signal // a resource may have changed
	// canMove reports whether a standby would take the service over.
	canMove func(context.Context) bool
	// waits reports whether the service has --on-stop wait.
	waits func() bool
	// packagesChanging reports whether apt or dpkg is at work.
	packagesChanging func() bool
	// onChosenData reports whether the run begins on a state that a person has chosen. It is nil without replicated folders.
	onChosenData func() bool
	// settle carries out the fate of the containers that a person has made. The caller holds busy.
	settle func(context.Context) error
	// busy is held by a run, and while containers are replaced.
	busy       sync.Mutex
	looped     bool                       // the last run was the first of a crash loop; guarded by busy
	misstarted bool                       // the start of the last run has failed; guarded by busy
	confined   atomic.Bool                // no container that a person has made is left from an earlier run
	pausable   atomic.Pointer[run]        // the run in which no part starts, or nil
	ranUnder   atomic.Uint64              // the token of the last run; 0 if another device has taken over since
	halted     atomic.Bool                // a person has stopped a unit
	watched    atomic.Bool                // a run has started its parts, and has not begun to stop them
	strayed    atomic.Pointer[strayed]    // the last such event, or nil
	asked      atomic.Pointer[startOrder] // nil before the first definition
	unstored   atomic.Pointer[error]      // the result of the last change of the Wait

	gapMu sync.Mutex
	gap   *gap // nil during a run, and on a standby
}

func openWorkload(name string) (*workload, error) {
	accepted, err := service.LoadAccepted(name)
	if err != nil {
		return nil, err
	}
	slice, err := fence.SliceOf(name)
	if err != nil {
		return nil, err
	}
	w := &workload{accepted: accepted, gate: fence.GateOf(name), slice: slice, changed: wakeup.New(), packagesChanging: dpkg.Changing}
	w.wait = service.Root("").WaitFiles(name)
	w.packets.gate, w.ungated = silence.OpenGate(string(slice))
	manager := new(systemd.Manager)
	w.guard.name = name
	w.guard.manager = manager
	for _, unitName := range accepted.Spec.Units {
		unit := &systemd.Unit{Manager: manager, Name: unitName, Slice: service.Slice(name)}
		w.units = append(w.units, unit)
		w.resources = append(w.resources, unit)
	}
	if accepted.Spec.Compose != "" {
		loaded, err := compose.Load(accepted.Spec)
		if err != nil {
			return nil, err
		}
		w.project = newProject(loaded, service.ImagesFile(name))
		w.resources = append(w.resources, w.project)
	}
	return w, nil
}

// acceptedSpec returns the accepted definition, with the Compose files that were adopted since the start.
func (w *workload) acceptedSpec() service.Spec {
	if w.project == nil {
		return w.accepted.Spec
	}
	return w.project.Load().Spec()
}
