package supervisor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// headStart is the time for which the other devices leave a stopped service to its last holder, on which a person
// may have changed its configuration.
const headStart = 5 * time.Second

// ranWellLast outlasts a reboot: only that device keeps no profile of another one.
func ranWellLast(name string) bool {
	_, err := os.Stat(service.ReferenceFile(name))
	return errors.Is(err, fs.ErrNotExist)
}

func (s *supervisor) heldLast(self string) bool {
	if last := s.lastHolder.Load(); last != nil {
		return *last == self
	}
	return ranWellLast(s.name)
}

// noteImagesAtRest records a migration with `docker compose run` on the last holder while no device has the lock.
// It follows each event at once, because such a container may soon be gone.
func (s *supervisor) noteImagesAtRest(ctx context.Context) {
	if order := s.order.Load(); s.project != nil && order != nil && order.Holder == "" && s.heldLast(order.Device) {
		s.project.noteRunning(ctx)
	}
}

// letLastHolderStart returns when this device may compete for a service that was stopped.
func (s *supervisor) letLastHolderStart(ctx context.Context) {
	order := s.order.Load()
	if order == nil || s.heldLast(order.Device) {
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
