package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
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

// ranLast reports whether the last run was on this device. Unlike heldLast, it is false in the middle of a takeover.
func (s *supervisor) ranLast() bool { return s.reconciler.latest.Load().Memory.HolderToken != 0 }

// followLock is called with each order. With replicated folders the lock alone tells nothing, because a standby gives it
// back unused if this device has newer data.
func (s *supervisor) followLock(order api.ServiceOrder) {
	if s.data == nil && order.Holder != "" && order.Holder != order.Device {
		s.noteSuccessor(order.Token)
	}
}

// followClaims takes the place of followLock for replicated folders.
func (s *supervisor) followClaims(ctx context.Context) {
	for tag := ""; ctx.Err() == nil; {
		set, err := s.agent.Data(ctx, s.name, tag)
		if err != nil {
			clock.Sleep(ctx, retryPause)
			continue
		}
		tag = set.Tag
		if claimedByOther(set) {
			s.noteSuccessor(set.Token)
		}
	}
}

// claimedByOther reports whether another device has the lock, and keeps it. A holder writes the set before it starts the
// program, and a token and a revision are both indexes of the log.
func claimedByOther(set api.DataSet) bool {
	return set.Holder != "" && set.Holder != set.Device && (set.ID == "" || set.Revision > set.Token)
}

// noteSuccessor takes the token under which another device has taken the service.
func (s *supervisor) noteSuccessor(token uint64) {
	if s.successor.Swap(token) != token {
		s.reconciler.changed.Wake()
	}
}

// letLastHolderStart returns when this device may compete for a service that has rested.
func (s *supervisor) letLastHolderStart(ctx context.Context) {
	if s.order.Load() == nil || s.heldLast() {
		return
	}
	s.reporter.Set(api.ProgramStandby, "", reason.Reason{}, 0) // an older image no longer keeps it out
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
