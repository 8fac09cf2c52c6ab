package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// firstPause is the first pause between the end of a program and its restart. Each further
	// pause is twice as long, up to maxPause. If the program ran for steadyRun times the next
	// pause, the pauses start again with firstPause.
	firstPause = second
	maxPause   = minute
	steadyRun  = 5
	// firstStarts is the number of restarts on this device before another device may try. It
	// doubles each time. So a program that crashes on every device moves seldom, and each move
	// writes to every card.
	firstStarts = 5
	// A program that ran for soundAfter resets all of these limits.
	soundAfter = 10 * minute
	// A program that ends twice, with a run of less than loopRun in between, is in a crash loop.
	loopRun = 2 * minute
	// firstClaim is the time for which the preferred device waits before it claims the lock from
	// the owner. It doubles up to maxClaim each time the device soon loses the lock.
	firstClaim = minute
	maxClaim   = 60 * minute
)

// history is the restart policy, and what else outlasts a token.
type history struct {
	dataID string // with which the lock was last asked for
	// revision is that of the program at the end of its last run.
	revision string
	pause    raft.Time // pause before the next restart on this device
	starts   int       // restarts under the present lock
	limit    int       // limit of starts
	claim    raft.Time // wait of the preferred device before it claims the lock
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

// failures tells a crash loop from a single crash. It outlasts the lock, so that a device on which the
// program fails does not pass for a ready standby.
type failures struct {
	failing bool
	last    string        // the cause of the last failure; "" before the first
	why     reason.Reason // of last
	lastRun raft.Time
	// lackedData: the data was not in place, and this device calls for the lock again only when it is.
	lackedData bool
}

// orElse returns the report of a program in a crash loop, and otherwise r.
func (f failures) orElse(r Report) Report {
	if f.failing {
		return Report{State: api.ServiceFailing, Detail: f.last, Token: r.Token, Why: f.why}
	}
	return r
}

func newHistory() history { return history{pause: firstPause, limit: firstStarts, claim: firstClaim} }

// crashed notes that the program ended by itself after a time, which is 0 if it did not start. It returns
// the pause before the restart on this device, or false if another device may try.
func (h *history) crashed(e Exited, ran raft.Time, why string) (pause raft.Time, here bool) {
	pause, here = h.restartPause(ran)
	looping := ran == 0 || (h.failures.last != "" && ran < loopRun)
	h.failures = failures{failing: looping, last: why, why: reason.Of(e.Err), lastRun: ran}
	if e.Restarts > 0 {
		h.failures = failures{failing: true, last: why, why: reason.Of(e.Err), lastRun: e.Looped / raft.Time(e.Restarts)}
	}
	for i := 0; i < e.Restarts && here; i++ {
		pause, here = h.restartPause(0)
	}
	return pause, here
}

func (h *history) restartPause(ran raft.Time) (raft.Time, bool) {
	if ran >= soundAfter {
		claim := h.claim
		*h = newHistory()
		h.claim = claim
	}
	if ran >= steadyRun*h.pause {
		h.pause = firstPause
	}
	if h.starts++; h.starts > h.limit {
		h.starts = 0
		h.limit *= 2
		h.failed = true
		return 0, false
	}
	pause := h.pause
	h.pause = min(2*pause, maxPause)
	return pause, true
}

// lost notes that this device has lost the lock after a time. If a person moved the lock, this
// device does not claim it for maxClaim.
func (h *history) lost(held raft.Time, moved bool) {
	if !h.failed { // the program did not cause the loss
		h.starts = 0
		h.pause = firstPause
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

// noteData forgets the failures of the program when a person has given it other data.
func (h *history) noteData(id string) {
	if h.dataID != "" && id != h.dataID && h.failures.failing {
		h.failures = failures{}
	}
	h.dataID = id
}

// noteRevision forgets the failures of a program that has changed since its last run here, and reports that.
func (h *history) noteRevision(revision string) bool {
	return revision != h.revision && h.forget()
}

// forget ends the failures of the program, and reports whether there were any.
func (h *history) forget() bool {
	if !h.failures.failing {
		return false
	}
	*h = history{dataID: h.dataID, pause: firstPause, limit: firstStarts, claim: h.claim, unreleased: h.unreleased}
	return true
}

// priority returns the priority of this device's next call for the lock. waited is the time for
// which it has waited.
func (h *history) priority(s Surveyed, waited raft.Time) string {
	switch {
	case h.failed:
		return "failed"
	case s.Last:
		return "last"
	case s.Fallback && s.Preferred != Here:
		return "high"
	case s.Preferred == Anywhere:
		return ""
	case s.Preferred == Elsewhere:
		return "low"
	case waited >= h.claim:
		return "claim"
	}
	return "high"
}
