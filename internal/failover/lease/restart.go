package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// The backoff before a restart doubles from firstBackoff up to maxBackoff. It begins again with firstBackoff after
	// a run of steadyFactor times the next backoff.
	firstBackoff = second
	maxBackoff   = minute
	steadyFactor = 5
	// firstRestartLimit is the number of restarts on this device before another device may try. The limit doubles each
	// time it is reached. So a program that crashes on every device moves seldom, which matters because each move
	// writes to every card.
	firstRestartLimit = 5
	// A run of resetAfter resets the backoff and the limit.
	resetAfter = 10 * minute
	// A program that ends twice, with a run of less than loopRun in between, is in a crash loop.
	loopRun = 2 * minute
	// firstClaimDelay is how long the preferred device waits before it takes the lock from the holder. The delay
	// doubles up to maxClaimDelay each time the device soon loses the lock, so that a flaky device does not keep
	// interrupting the program.
	firstClaimDelay = minute
	maxClaimDelay   = 60 * minute
)

// restartPolicy decides when and where the program starts again. Its state outlasts a token.
type restartPolicy struct {
	// dataID identifies the data with which the lock was last asked for.
	dataID string
	// revision is the Surveyed.Revision of the program at the end of its last run.
	revision string
	// backoff is the wait before the next restart on this device.
	backoff raft.Time
	// restarts counts the restarts under the present token, up to restartLimit.
	restarts     int
	restartLimit int
	// claimDelay is how long this device, if it is the preferred one, waits before it takes the lock from the holder.
	claimDelay raft.Time
	// goesLast means that the program has used up its restarts here, so that other devices go first. It is cleared when
	// this device gets the lock again, or forgets its failures.
	goesLast bool
	// endedByPerson is the Exited.Final of the last run, as after Ctrl-C or `systemctl stop`. The program is then not
	// restarted. As in the loops of shells, a program that handles Ctrl-C and then ends by itself does not count.
	endedByPerson bool
	// unknownPreferred means that the log already says that the preferred device is not exactly one member.
	unknownPreferred bool
	// unreleased is the token of a lock whose release has failed, or 0. A later release or a new token clears it.
	unreleased uint64
	failures   failures
}

// failures tells a crash loop from a single crash. It outlasts the lock, so that a device on which the program fails
// does not pass for a ready standby.
type failures struct {
	// looping means that the program is in a crash loop. Its recovery clears the field, and so does
	// restartPolicy.forgetFailures.
	looping bool
	// last is the cause of the last failure, or "" before the first. why has the code of that cause.
	last    string
	why     reason.Reason
	lastRun raft.Time
	// lackedData means that the data was not in place at the failure. The device calls for the lock again only when the
	// data is back, and that ends the failure.
	lackedData bool
}

// orElse returns the report of a crash loop if there is one, and otherwise r.
func (f failures) orElse(r Report) Report {
	if f.looping {
		return Report{State: api.ServiceFailing, Detail: f.last, Token: r.Token, Why: f.why}
	}
	return r
}

func newRestartPolicy() restartPolicy {
	return restartPolicy{backoff: firstBackoff, restartLimit: firstRestartLimit, claimDelay: firstClaimDelay}
}

// crashed notes that the program has ended by itself after the time ran, which is 0 if it never came up. It returns the
// backoff before the restart on this device, or false if another device may try.
func (p *restartPolicy) crashed(e Exited, ran raft.Time, why string) (backoff raft.Time, here bool) {
	backoff, here = p.countRestart(ran)
	looping := ran == 0 || (p.failures.last != "" && ran < loopRun)
	p.failures = failures{looping: looping, last: why, why: reason.Of(e.Err), lastRun: ran}
	if e.Restarts > 0 {
		p.failures = failures{looping: true, last: why, why: reason.Of(e.Err), lastRun: e.Looped / raft.Time(e.Restarts)}
	}
	// The restarts of a part count like those of the whole program, or a move would take several times as long.
	for i := 0; i < e.Restarts && here; i++ {
		backoff, here = p.countRestart(0)
	}
	return backoff, here
}

// countRestart counts one restart after a run of the given length. It returns the backoff, or false if the restarts on
// this device are used up.
func (p *restartPolicy) countRestart(ran raft.Time) (raft.Time, bool) {
	if ran >= resetAfter {
		claim := p.claimDelay
		*p = newRestartPolicy()
		p.claimDelay = claim
	}
	if ran >= steadyFactor*p.backoff {
		p.backoff = firstBackoff
	}
	if p.restarts++; p.restarts > p.restartLimit {
		p.restarts = 0
		p.restartLimit *= 2
		p.goesLast = true
		return 0, false
	}
	backoff := p.backoff
	p.backoff = min(2*backoff, maxBackoff)
	return backoff, true
}

// noteHoldingEnded notes that this device has released or lost the lock after holding it for a time. If the lock was
// moved, the device does not take it back for maxClaimDelay.
func (p *restartPolicy) noteHoldingEnded(held raft.Time, moved bool) {
	// The program has not caused the loss, so the next token begins with a short backoff.
	if !p.goesLast {
		p.restarts = 0
		p.backoff = firstBackoff
	}
	switch {
	case moved:
		p.claimDelay = maxClaimDelay
	case held >= maxClaimDelay:
		p.claimDelay = firstClaimDelay
	default:
		p.claimDelay = min(2*p.claimDelay, maxClaimDelay)
	}
}

// noteData forgets the failures of the program when a person has given it other data.
func (p *restartPolicy) noteData(id string) {
	if p.dataID != "" && id != p.dataID && p.failures.looping {
		p.failures = failures{}
	}
	p.dataID = id
}

// noteRevision forgets the failures of a program that has changed since its last run here. It reports whether it has
// forgotten any.
func (p *restartPolicy) noteRevision(revision string) bool {
	return revision != p.revision && p.forgetFailures()
}

// forgetFailures ends a crash loop, and resets the backoff and the limit. It reports whether there was a crash loop.
func (p *restartPolicy) forgetFailures() bool {
	if !p.failures.looping {
		return false
	}
	*p = restartPolicy{dataID: p.dataID, backoff: firstBackoff, restartLimit: firstRestartLimit, claimDelay: p.claimDelay, unreleased: p.unreleased}
	return true
}

// priority returns the priority of this device's next call for the lock. waited is how long the device has been
// waiting. With "claim", the holder has to hand the lock over.
func (p *restartPolicy) priority(s Surveyed, waited raft.Time) string {
	switch {
	case p.goesLast:
		return "failed"
	case s.Last:
		return "last"
	case s.Fallback && s.Preferred != Here:
		return "high"
	case s.Preferred == Anywhere:
		return ""
	case s.Preferred == Elsewhere:
		return "low"
	case waited >= p.claimDelay:
		return "claim"
	}
	return "high"
}
