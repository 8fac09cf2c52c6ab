package takeover

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Tracker is what the holder knows about its standbys. All times are readings of the holder's monotonic clock. A
// Tracker is not safe for concurrent use.
type Tracker struct {
	maxLoss time.Duration
	// set is the last committed state of the current set.
	set api.DataSet
	// mayBeCurrent has the standbys that are in the set, or that a proposal may still put there. Propose adds to it,
	// and a new revision of the set resets it.
	mayBeCurrent map[string]bool
	// standbys has the last version that each standby has confirmed.
	standbys map[string]timedVersion
	// newest is the last version that the holder has captured.
	newest timedVersion
	// ended is when the program has ended, or zero.
	ended time.Time
	// final means that newest is the last version of the program.
	final bool
	// safe is the result of Safe. It never goes back.
	safe Version
}

// timedVersion is a version, and the last instant at which the holder's folders are known to have equalled it.
type timedVersion struct {
	version Version
	at      time.Time
}

// NewTracker begins with the committed result of Decide, before the program starts on the version base.
func NewTracker(set api.DataSet, base Version, maxLoss time.Duration, now time.Time) *Tracker {
	t := &Tracker{maxLoss: maxLoss, standbys: map[string]timedVersion{}}
	t.adopt(set)
	for device := range t.mayBeCurrent {
		t.standbys[device] = timedVersion{base, now}
	}
	return t
}

// SetMaxLoss changes the lag up to which a standby stays current.
func (t *Tracker) SetMaxLoss(maxLoss time.Duration) { t.maxLoss = maxLoss }

// Observe takes a committed state of the set. A new revision voids all earlier proposals, because each of them names
// the revision that it replaces.
func (t *Tracker) Observe(set api.DataSet) {
	if set.Revision > t.set.Revision {
		t.adopt(set)
	}
}

func (t *Tracker) adopt(set api.DataSet) {
	t.set = set
	t.mayBeCurrent = map[string]bool{}
	t.countAsCurrent(set.Current)
}

func (t *Tracker) countAsCurrent(devices []string) {
	for _, device := range devices {
		if device != t.set.Device {
			t.mayBeCurrent[device] = true
		}
	}
}

// Captured notes that the folders equalled the version v at an instant. Each standby with that version is then up to
// date as of that instant, so the standby of an idle program stays current even while it is off.
func (t *Tracker) Captured(v Version, at time.Time) {
	t.newest = timedVersion{v, at}
	for device, has := range t.standbys {
		if has.version == v {
			t.standbys[device] = t.newest
		}
	}
}

// Backdate notes that the folders may have changed unseen from an instant on, so that each standby lags at least since
// then.
func (t *Tracker) Backdate(since time.Time) {
	if t.newest.at.After(since) {
		t.newest.at = since
	}
	for device, has := range t.standbys {
		if has.at.After(since) {
			t.standbys[device] = timedVersion{has.version, since}
		}
	}
}

// NoteEnd notes that the program has ended. A standby then falls no further behind, however long the last capture
// takes.
func (t *Tracker) NoteEnd(now time.Time) { t.ended = now }

// NoteLastVersion notes that v is the last version of the program. From now on only a standby with that version is
// current.
func (t *Tracker) NoteLastVersion(v Version) {
	t.newest.version = v
	t.final = true
}

// NoteCopy takes a standby's own description of its copy. If the copy has been damaged or replaced, what the standby
// has confirmed no longer counts.
func (t *Tracker) NoteCopy(device string, c Copy) {
	if c.ID != t.set.ID || !c.Whole || c.Version.Before(t.standbys[device].version) {
		delete(t.standbys, device)
	}
}

// NoteConfirmed notes that a standby has flushed the version v, which was captured at the instant at.
func (t *Tracker) NoteConfirmed(device string, v Version, at, now time.Time) {
	if v == t.newest.version {
		at = t.newest.at
	}
	t.standbys[device] = timedVersion{v, at}
	lowest := v
	for device, has := range t.standbys {
		// A standby that is close enough to join holds the safe version back too. It may join only with the safe
		// version, which a slow standby would otherwise never reach.
		if (t.mayBeCurrent[device] || t.within(device, t.maxLoss, now)) && has.version.Before(lowest) {
			lowest = has.version
		}
	}
	for device := range t.mayBeCurrent {
		if _, known := t.standbys[device]; !known {
			// This standby has lost its copy, and its repair may end with any version.
			return
		}
	}
	if t.safe.Before(lowest) {
		t.safe = lowest
	}
}

// Safe returns a version that each device in the set has confirmed, and that each device will have when it joins. It is
// the zero Version until the first confirmation.
func (t *Tracker) Safe() Version { return t.safe }

// MayBeCurrent reports whether a standby is in the set, or a proposal may still put it there.
func (t *Tracker) MayBeCurrent(device string) bool { return t.mayBeCurrent[device] }

// HasVersion reports whether v is the last version that a standby has confirmed.
func (t *Tracker) HasVersion(device string, v Version) bool { return t.standbys[device].version == v }

// HasConfirmedRun reports whether a standby has confirmed any version of a run. run is the Live version of that run.
func (t *Tracker) HasConfirmedRun(device string, run Version) bool {
	return t.standbys[device].version.Live() == run
}

// Lag returns the age of the oldest change that a standby may lack. ok is false if the standby has no version.
func (t *Tracker) Lag(device string, now time.Time) (lag time.Duration, ok bool) {
	has, ok := t.standbys[device]
	if !t.ended.IsZero() {
		now = t.ended
	}
	return max(now.Sub(has.at), 0), ok
}

func (t *Tracker) within(device string, limit time.Duration, now time.Time) bool {
	if t.final {
		return t.HasVersion(device, t.newest.version)
	}
	lag, ok := t.Lag(device, now)
	return ok && lag <= limit
}

// Slack returns the time after which a standby would become overdue, if nothing happened until then.
func (t *Tracker) Slack(now time.Time) time.Duration {
	slack := t.maxLoss
	for device := range t.mayBeCurrent {
		// A standby without a version gets the greatest possible lag.
		lag, _ := t.Lag(device, now)
		slack = min(slack, t.maxLoss-lag)
	}
	return slack
}

// Overdue reports whether a standby that lacks too much could still take over. The holder must then not extend its
// lease. After NoteLastVersion, it must not release the lock.
func (t *Tracker) Overdue(now time.Time) bool {
	for device := range t.mayBeCurrent {
		if !t.within(device, t.maxLoss, now) {
			return true
		}
	}
	return false
}

// Propose returns the change of the set that the holder should commit now, and reports whether one is needed. A standby
// joins only within half of the allowed loss, or a standby at the limit would fill the log by joining and leaving.
func (t *Tracker) Propose(token uint64, pinned bool, now time.Time) (change api.DataChange, needed bool) {
	current := []string{t.set.Device}
	for device, has := range t.standbys {
		stays := t.mayBeCurrent[device] && t.within(device, t.maxLoss, now)
		joins := t.within(device, t.maxLoss/2, now) && !has.version.Before(t.safe)
		// A pinned holder may run without a quorum, and could then not remove a standby that falls behind.
		if !pinned && (stays || joins) {
			current = append(current, device)
		}
	}
	slices.Sort(current)
	// The proposal may commit at any time from now on, even if its answer is an error.
	t.countAsCurrent(current)
	change = api.DataChange{Revision: t.set.Revision, Token: token, ID: t.set.ID, Current: current, BeganEmpty: t.set.BeganEmpty}
	// A change to the same set is needed too if it voids a proposal that may add an overdue standby.
	return change, !slices.Equal(current, t.set.Current) || t.Overdue(now)
}
