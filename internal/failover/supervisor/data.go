package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/replication"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
)

// startData replicates the accepted folders for as long as the supervisor lives. So a device that is
// drained, or not ready for another reason, keeps a current copy.
func (s *supervisor) startData() (stop func()) {
	accepted := s.accepted.Spec
	if len(accepted.Data) == 0 {
		return func() {}
	}
	newest := func() service.Spec {
		if order := s.order.Load(); order != nil && order.Spec != nil {
			return *order.Spec
		}
		return accepted
	}
	layout := failover.DataLayout(accepted)
	data := replication.New(replication.Config{
		Agent: s.agent, Name: s.name, Spec: accepted, Newest: newest,
		Store:   store.Config{Layout: layout, Dir: failover.DataStateDir(s.name)},
		Program: s, Reporter: s.reporter, Log: logf, Outdated: s.checkFolders,
		Supervised: true, MayMove: s.mayLeaveFullDisk,
	})
	data.Start()
	s.data = data
	s.onChosenData = data.BeganOnChoice
	s.afterStop = s.recordPackages
	return func() {
		s.reporter.Set(api.ProgramNotReady, "its supervisor ends", reason.Reason{Cause: api.CauseNoSupervisor}, 0)
		// The last version and the replay of the journal may take longer than systemd allows for a stop.
		extension := replication.MaxLinger + time.Minute
		_, _ = daemon.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", extension.Microseconds()))
		replication.Close(data, s.agent)
	}
}

// checkFolders keeps the files of a new folder out of the one that this device has accepted. It asks the agent, because
// the order may arrive here after the holder's stream.
func (s *supervisor) checkFolders(ctx context.Context) error {
	order, err := s.agent.Service(ctx, s.name, "")
	if err != nil {
		return fmt.Errorf("read the definition: %w", err)
	}
	if order.Spec != nil && len(order.Spec.Data) > 0 && !slices.Equal(order.Spec.Data, s.accepted.Spec.Data) {
		return errors.New("the definition has other folders than this device has accepted")
	}
	return nil
}

// Processes implements capture.Program.
func (w *workload) Processes() []int {
	pids := w.slice.Processes()
	for _, group := range w.frozenEarly() {
		pids = append(pids, group.Processes()...)
	}
	return pids
}

// Pause implements capture.Program. It does nothing while a part starts, because systemd waits for a unit
// that starts in a frozen slice.
func (w *workload) Pause() (resume func()) {
	r := w.pausable.Load()
	if r == nil || !r.frozen.TryLock() {
		return func() {}
	}
	if w.pausable.Load() != r { // a restart came in between
		r.frozen.Unlock()
		return func() {}
	}
	r.setCapturing(true)
	return func() {
		r.setCapturing(false)
		r.frozen.Unlock()
	}
}

// thawed calls start when the slice is not frozen for the data.
func (w *workload) thawed(start func() error) error {
	r := w.current.Load()
	if r == nil {
		return errDropped
	}
	r.frozen.RLock()
	defer r.frozen.RUnlock()
	if r.role() != reconcile.Holding {
		return errDropped
	}
	return start()
}

func (r *run) setCapturing(capturing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.freezing.capturing = capturing
	if err := r.applyFreeze(); err != nil && !capturing {
		logf("the service is killed, because it cannot be continued: %v", err)
		r.slice.Kill()
	}
}

// mayLeaveFullDisk refuses the move if a unit has no stop timeout. Such a program may refuse to stop until it has
// saved, as Redis does, and the parts that have stopped would then stay down even after the disk is cleaned.
func (w *workload) mayLeaveFullDisk(ctx context.Context) error {
	for _, unit := range w.units {
		is, err := systemd.Show(ctx, unit.Name, "TimeoutStopUSec")
		if err != nil {
			return fmt.Errorf("read the stop timeout of %s: %w", unit.Name, err)
		}
		if is["TimeoutStopUSec"] == "infinity" {
			w.toldStay.Do(func() {
				logf("the disk is full, but the service stays here, because %s has no stop timeout", unit.Name)
			})
			return errors.New("a unit may refuse to stop")
		}
	}
	return nil
}
