package replica

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// lingerPoll is the pause between two questions to a holder whether it stops.
const lingerPoll = 100 * time.Millisecond

// Linger is called before Close. If the holder stops too, as when the whole house shuts down, it keeps this
// device in the stream until the holder has handed over, or until ctx ends. Otherwise only the holder would have
// the last version. grace is the time that the holder gets to begin its stop.
func (r *Replica) Linger(ctx context.Context, grace time.Duration) {
	r.update(func(v *view) { v.closing = true })
	for began := time.Now(); ctx.Err() == nil; clock.Sleep(ctx, lingerPoll) {
		v, _ := r.look()
		if !v.hasOtherHolder() || !slices.Contains(v.set.Current, v.set.Device) {
			return
		}
		if holder, _ := r.askHolder(ctx, v.set.Holder); !holder.Stopping && time.Since(began) >= grace {
			return
		}
	}
}
