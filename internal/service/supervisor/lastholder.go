package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// headStart is the time for which the other devices leave a service that has rested to its last holder, on which a
// person may have changed its configuration, or started it.
const headStart = 5 * time.Second

// heldLast reports whether this device has the lock, or was the last to have it.
func (s *supervisor) heldLast() bool {
	if order := s.order.Load(); order != nil && order.Holder != "" { // the record may lag behind
		return order.Holder == order.Device
	}
	return s.last.hold.Load() != nil
}

// superseded reports whether another device runs the service, or has done so while this one was off.
func superseded(set api.DataSet) bool {
	if set.Holder != "" {
		return set.Holder != set.Device
	}
	return set.ID != "" && !slices.Contains(set.Current, set.Device)
}

// noteImagesAtRest records a migration with `docker compose run` on the last holder while no device has the lock.
// It follows each event at once, because such a container may soon be gone.
func (s *supervisor) noteImagesAtRest(ctx context.Context) {
	if order := s.order.Load(); s.project != nil && (order == nil || order.Holder == "") && s.heldLast() {
		s.project.noteRunning(ctx)
	}
}

// letLastHolderStart returns when this device may compete for a service that has rested.
func (s *supervisor) letLastHolderStart(ctx context.Context) {
	if s.order.Load() == nil || s.heldLast() {
		return
	}
	for over := time.After(headStart); s.order.Load().Holder == ""; {
		select {
		case <-s.replan:
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}
