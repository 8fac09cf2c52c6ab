package supervisor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// A person who starts an older image has restored older data for it. The cluster must not hear of that image before the
// standbys have that data. If the folders are refused or the holder dies, the newer data would get the older image.

// rollback has the older images that a person has started, until they are recorded. It is safe for concurrent use.
type rollback struct {
	mu     sync.Mutex
	images []api.UsedImage
	since  time.Time
}

// note adds the older images, and ends the rollback of the parts that have a newer one by now.
func (r *rollback) note(older, newer []api.UsedImage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(older, func(image api.UsedImage) bool { return !slices.Contains(r.images, image) }) {
		r.since = time.Now()
	}
	r.images = slices.DeleteFunc(r.images, func(image api.UsedImage) bool {
		return slices.ContainsFunc(slices.Concat(older, newer), func(next api.UsedImage) bool { return next.Part == image.Part })
	})
	r.images = append(r.images, older...)
}

func (r *rollback) pending() (images []api.UsedImage, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.images), r.since
}

func (r *rollback) drop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.images = nil
}

// confirmRollback records a rollback once its data is in place. It reports whether one still waits for that.
func (s *supervisor) confirmRollback(ctx context.Context) (waits bool) {
	if s.project == nil {
		return false
	}
	s.project.noting.Lock()
	defer s.project.noting.Unlock()
	images, since := s.project.rollback.pending()
	if len(images) == 0 {
		return false
	}
	if !s.watched.Load() || (s.data != nil && !s.data.Settled(since)) {
		return true
	}
	s.project.record(ctx, images)
	s.project.rollback.drop()
	return false
}
