package supervisor

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

// workload has the resources of a service on this device. It implements runner.Workload.
type workload struct {
	accepted failover.Accepted
	gate     fence.Gate
	slice    fence.Slice
	packets  packets
	ungated  error // why the slice has no packet gate

	guard guardRunner
	// competesAs is the definition with which this device competes for the lock.
	competesAs atomic.Pointer[service.Spec]

	resources []failover.Resource // in the order of their start
	units     []*systemd.Unit
	project   *project // nil without a Compose file

	quotes   quotes
	toldStay sync.Once // that the service stays on a full disk

	reconciler *reconciler
	// onChosenData reports whether the run begins on a state that a person has chosen. It is nil without replicated folders.
	onChosenData func() bool
	// afterStop is called when the parts of a run have stopped, while the lease lasts. It is nil without replicated folders.
	afterStop func(context.Context)

	current  atomic.Pointer[run]           // nil between two runs
	pausable atomic.Pointer[run]           // the run in which no part starts, or nil
	halted   atomic.Bool                   // a person has stopped a unit
	cutShort atomic.Bool                   // the last run was killed, or had a process when its end began
	early    atomic.Pointer[[]fence.Slice] // see frozenEarly
	strayed  atomic.Pointer[strayed]       // the last such event, or nil
}

func openWorkload(name string) (*workload, error) {
	accepted, err := failover.LoadAccepted(name)
	if err != nil {
		return nil, err
	}
	slice, err := fence.SliceOf(name)
	if err != nil {
		return nil, err
	}
	w := &workload{accepted: accepted, gate: fence.GateOf(name), slice: slice, reconciler: newReconciler()}
	w.packets.gate, w.ungated = silence.OpenGate(string(slice))
	manager := new(systemd.Manager)
	w.guard.name = name
	w.guard.manager = manager
	for _, unitName := range accepted.Spec.Units {
		unit := &systemd.Unit{Manager: manager, Name: unitName, Slice: failover.Slice(name)}
		w.units = append(w.units, unit)
		w.resources = append(w.resources, unit)
	}
	if accepted.Spec.Compose != "" {
		loaded, err := compose.Load(accepted.Spec)
		if err != nil {
			return nil, err
		}
		w.project = newProject(loaded)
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
