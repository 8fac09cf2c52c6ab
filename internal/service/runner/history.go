package runner

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// firstPause is the first pause between the end of a program and its restart. Each further
	// pause is twice as long, up to maxPause. If the program ran for steadyRun times the next
	// pause, the pauses start again with firstPause.
	firstPause = time.Second
	maxPause   = time.Minute
	steadyRun  = 5
	// firstStarts is the number of restarts on this device before another device may try. It
	// doubles each time. So a program that crashes on every device moves seldom, and each move
	// writes to every card.
	firstStarts = 5
	// A program that ran for soundAfter resets all of these limits.
	soundAfter = 10 * time.Minute
	// firstClaim is the time for which the preferred device waits before it claims the lock from
	// the owner. It doubles up to maxClaim each time the device soon loses the lock.
	firstClaim = time.Minute
	maxClaim   = time.Hour
)

// history is the state that a wrapper keeps between sessions.
type history struct {
	dataID string // with which the lock was last asked for
	// revision is that of the program at the end of its last run.
	revision string
	pause    time.Duration // pause before the next restart on this device
	starts   int           // restarts under the present lock
	limit    int           // limit of starts
	claim    time.Duration // wait of the preferred device before it claims the lock
	// failed: the program crashed too often on this device, so other devices go first.
	failed bool
	// interrupted: Ctrl-C killed the program, so the wrapper does not restart it. As in the loops
	// of shells, a program that handles Ctrl-C and then ends by itself does not count.
	interrupted bool
	// unknownPreferred: the wrapper has logged that the preferred device is not exactly one member.
	unknownPreferred bool
	// unreleased is the token of a lock whose release failed, or 0.
	unreleased uint64
	failures   failures
}

func newHistory() *history { return &history{pause: firstPause, limit: firstStarts, claim: firstClaim} }

// restartPause notes that the program ended by itself after a time. It returns the pause before the
// restart on this device, or false if another device may try.
func (h *history) restartPause(ran time.Duration) (time.Duration, bool) {
	if ran >= soundAfter {
		claim := h.claim
		*h = *newHistory()
		h.claim = claim
	}
	if ran >= steadyRun*h.pause {
		h.pause = firstPause
	}
	if h.starts++; h.starts > h.limit {
		h.starts, h.limit, h.failed = 0, 2*h.limit, true
		return 0, false
	}
	pause := h.pause
	h.pause = min(2*pause, maxPause)
	return pause, true
}

// lost notes that this device has lost the lock after a time. If a person moved the lock, this
// device does not claim it for maxClaim.
func (h *history) lost(held time.Duration, moved bool) {
	if !h.failed {
		h.starts, h.pause = 0, firstPause // the program did not cause the loss
	}
	switch {
	case moved:
		h.claim = maxClaim
	case held >= maxClaim:
		h.claim = firstClaim
	default:
		h.claim = min(2*h.claim, maxClaim)
	}
}

// noteRevision forgets the failures of a program that has changed since its last run here.
func (o Options) noteRevision(h *history) {
	if !h.failures.failing || o.Revision == nil || o.Revision() == h.revision {
		return
	}
	o.Log("the program or its configuration has changed, so this device is ready again")
	*h = history{dataID: h.dataID, pause: firstPause, limit: firstStarts, claim: h.claim, unreleased: h.unreleased}
	o.Reporter.Set(api.ProgramStandby, "", 0)
}

// priority returns the priority of this device's next call for the lock. waited is the time for
// which it has waited.
func (o Options) priority(ctx context.Context, h *history, waited time.Duration) string {
	if h.failed {
		return "failed"
	}
	if o.Last != nil && o.Last() {
		return "last"
	}
	if o.Prefer == "" {
		return ""
	}
	members, err := o.Agent.Members(ctx)
	if err != nil {
		return ""
	}
	switch preferred, err := service.PickMember(members.Members, o.Prefer); {
	case err != nil:
		if !h.unknownPreferred {
			o.Log("no device is preferred: %v", err)
		}
		h.unknownPreferred = true
		return "low"
	case !preferred.Self:
		return "low"
	case waited >= h.claim:
		return "claim"
	}
	return "high"
}
