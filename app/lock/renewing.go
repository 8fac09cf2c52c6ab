package lock

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// RenewedSince counts the locks of this device whose wrappers asked after a time, and how many of them
// have their answer.
func (a *Agent) RenewedSince(t time.Time) (asked, answered int) {
	since := raft.Time(max(t.Sub(a.began).Milliseconds(), 0))
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.holder.claims {
		if !c.local || c.gone || c.asked < since {
			continue
		}
		asked++
		if c.unanswered == 0 {
			answered++
		}
	}
	return asked, answered
}
