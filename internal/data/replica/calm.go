package replica

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
)

const (
	// calmAfter lets the lag in the reports fall to its lowest value first.
	calmAfter = lagHold + 2*reportEvery
	// calmEvery is the pause of the periodic work in a calm tenure.
	calmEvery = 5 * time.Second
)

// isCalm reports whether captures succeed and find no change, and each standby has the newest version.
func (t *tenure) isCalm() bool {
	if len(t.source.Damaged()) > 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.trouble != nil || t.failure != nil || t.repeats || time.Since(t.captured) > 2*capture.Interval {
		return false
	}
	for id := range t.feeds {
		if !id.guest && !t.tracker.Has(id.device, t.offer.Name(t.newest)) {
			return false
		}
	}
	return time.Since(t.renumbered) >= calmAfter
}

// rest pauses for a period. In a calm tenure it pauses for calmEvery, unless the calm ends or wake has an element.
func (t *tenure) rest(ctx context.Context, period time.Duration, wake <-chan struct{}) {
	var stirred <-chan struct{}
	t.locked(func() { stirred = t.stirred })
	if !t.isCalm() {
		idle(ctx, period, wake)
		return
	}
	select {
	case <-tick.After(calmEvery):
	case <-stirred:
	case <-wake:
	case <-ctx.Done():
	}
}

// endLongRests ends each long rest, unless the tenure is calm. It is called after each capture.
func (t *tenure) endLongRests() {
	if t.isCalm() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.stirred)
	t.stirred = make(chan struct{})
}
