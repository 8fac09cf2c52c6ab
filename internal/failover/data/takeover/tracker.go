package takeover

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Tracker is the holder's knowledge of its standbys. All times are of the holder's monotonic clock. It is
// not safe for concurrent use.
type Tracker struct {
	maxLoss time.Duration
	set     api.DataSet
	// bound has the standbys that are in the set, or that a proposal may still put there.
	bound    map[string]bool
	standbys map[string]mark
	newest   mark
	ended    time.Time // of the program, or zero
	final    bool      // newest is the last version of the program
	safe     Version
}

// mark is a version, and the last instant at which the holder's folders are known to have been in it.
type mark struct {
	version Version
	at      time.Time
}

// NewTracker begins with the committed result of Decide, before the program starts on the version base.
func NewTracker(set api.DataSet, base Version, maxLoss time.Duration, now time.Time) *Tracker {
	t := &Tracker{maxLoss: maxLoss, standbys: map[string]mark{}}
	t.adopt(set)
	for device := range t.bound {
		t.standbys[device] = mark{base, now}
	}
	return t
}

// SetMaxLoss changes the lag up to which a standby stays current.
func (t *Tracker) SetMaxLoss(maxLoss time.Duration) { t.maxLoss = maxLoss }

// Observe takes a committed state of the set. A new revision voids all earlier proposals.
func (t *Tracker) Observe(set api.DataSet) {
	if set.Revision > t.set.Revision {
		t.adopt(set)
	}
}

func (t *Tracker) adopt(set api.DataSet) {
	t.set = set
	t.bound = map[string]bool{}
	t.bind(set.Current)
}

func (t *Tracker) bind(devices []string) {
	for _, device := range devices {
		if device != t.set.Device {
			t.bound[device] = true
		}
	}
}

// Captured notes that the folders were in version v at an instant. So a standby of an idle program
// stays current, even while it is off.
func (t *Tracker) Captured(v Version, at time.Time) {
	t.newest = mark{v, at}
	for device, has := range t.standbys {
		if has.version == v {
			t.standbys[device] = t.newest
		}
	}
}

// Backdate notes that the folders may have changed unseen from an instant on.
func (t *Tracker) Backdate(since time.Time) {
	if t.newest.at.After(since) {
		t.newest.at = since
	}
	for device, has := range t.standbys {
		if has.at.After(since) {
			t.standbys[device] = mark{has.version, since}
		}
	}
}

// End notes that the program has ended. A standby falls no further behind, however long the last read takes.
func (t *Tracker) End(now time.Time) { t.ended = now }

// Finish notes that the program has ended in version v. From now on only that version is current.
func (t *Tracker) Finish(v Version) {
	t.newest.version = v
	t.final = true
}

// Met takes a standby's own description of its copy, which may have been damaged or replaced.
func (t *Tracker) Met(device string, c Copy) {
	if c.ID != t.set.ID || !c.Whole || c.Version.Before(t.standbys[device].version) {
		delete(t.standbys, device)
	}
}

// Confirmed notes that a standby has flushed the version that was captured at an instant.
func (t *Tracker) Confirmed(device string, v Version, at, now time.Time) {
	if v == t.newest.version {
		at = t.newest.at
	}
	t.standbys[device] = mark{v, at}
	lowest := v
	for device, has := range t.standbys {
		// Without waiting for those that are about to join, a slow standby would never reach a safe version.
		if (t.bound[device] || t.within(device, t.maxLoss, now)) && has.version.Before(lowest) {
			lowest = has.version
		}
	}
	for device := range t.bound {
		if _, known := t.standbys[device]; !known {
			return // its repair may end with any version
		}
	}
	if t.safe.Before(lowest) {
		t.safe = lowest
	}
}

// Safe returns a version that each device of the set has confirmed, and that each later one will have.
func (t *Tracker) Safe() Version { return t.safe }

// Bound reports whether a standby may be in the set.
func (t *Tracker) Bound(device string) bool { return t.bound[device] }

// Has reports whether v is the last version that a standby has confirmed.
func (t *Tracker) Has(device string, v Version) bool { return t.standbys[device].version == v }

// Confirms reports whether a standby has confirmed any version of a run.
func (t *Tracker) Confirms(device string, run Version) bool {
	return t.standbys[device].version.Live() == run
}

// Behind returns the age of the oldest change that a standby may lack. ok is false if it has no version.
func (t *Tracker) Behind(device string, now time.Time) (lag time.Duration, ok bool) {
	has, ok := t.standbys[device]
	if !t.ended.IsZero() {
		now = t.ended
	}
	return max(now.Sub(has.at), 0), ok
}

func (t *Tracker) within(device string, limit time.Duration, now time.Time) bool {
	if t.final {
		return t.Has(device, t.newest.version)
	}
	lag, ok := t.Behind(device, now)
	return ok && lag <= limit
}

// Slack returns the time after which a standby would become overdue, if nothing happened until then.
func (t *Tracker) Slack(now time.Time) time.Duration {
	slack := t.maxLoss
	for device := range t.bound {
		lag, _ := t.Behind(device, now) // without a version it is endless
		slack = min(slack, t.maxLoss-lag)
	}
	return slack
}

// Overdue reports whether a device could take over that lacks too much. The holder must then neither
// extend its lease nor, after Finish, release the lock.
func (t *Tracker) Overdue(now time.Time) bool {
	for device := range t.bound {
		if !t.within(device, t.maxLoss, now) {
			return true
		}
	}
	return false
}

// Propose returns the change that the holder should commit now, if there is one. A standby joins with
// half of the allowed loss, so that one at the limit does not fill the log.
func (t *Tracker) Propose(token uint64, pinned bool, now time.Time) (change api.DataChange, needed bool) {
	current := []string{t.set.Device}
	for device, has := range t.standbys {
		stays := t.bound[device] && t.within(device, t.maxLoss, now)
		joins := t.within(device, t.maxLoss/2, now) && !has.version.Before(t.safe)
		if !pinned && (stays || joins) {
			current = append(current, device)
		}
	}
	slices.Sort(current)
	t.bind(current)
	change = api.DataChange{Revision: t.set.Revision, Token: token, ID: t.set.ID, Current: current, BeganEmpty: t.set.BeganEmpty}
	return change, !slices.Equal(current, t.set.Current) || t.Overdue(now)
}
