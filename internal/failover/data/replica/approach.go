package replica

import "time"

const (
	// nearLag is the lag up to which a successor has caught up. What it lacks then passes in about that time.
	nearLag = 2 * time.Second
	// askedAgain is the time within which a repeated question belongs to the same move.
	askedAgain = 2 * time.Second
)

// approach is the preparation of a planned move.
type approach struct {
	device       string
	began, asked time.Time
}

// successorState is what the holder knows of a successor.
type successorState struct {
	waited    time.Duration // since the move was asked for
	lag       time.Duration
	settled   bool // it has replayed its journal meanwhile, and has packed its files
	reachable bool // its stream goes on
	captured  bool // the holder has versions
}

// near reports whether waiting would not shorten the downtime. A successor that falls too far behind leaves the
// current set, which ends the move. maxLoss bounds the wait for one that neither does that nor catches up.
func (s successorState) near(maxLoss time.Duration) bool {
	caughtUp := s.lag <= min(s.waited, nearLag) && (s.settled || !s.reachable)
	// Without versions it cannot catch up, but it gets the last one, if it has a stream.
	return caughtUp || (!s.captured && s.reachable) || s.waited >= 2*maxLoss
}

// Approach reports whether the program may stop for a move to a device. Until then it reads ahead for the last
// version, and after that has the device catch up. "" stands for any current standby.
func (r *Replica) Approach(device string) (near bool) {
	v, _ := r.readView()
	if v.tenure != nil && device == "" {
		device = v.tenure.likelySuccessor()
	}
	if v.tenure == nil || device == "" {
		return true
	}
	return v.tenure.prefetched() && v.tenure.successorStateOf(device).near(r.MaxLoss())
}

// likelySuccessor returns the current standby that catches up already, or else the one that lacks least. It
// returns "" if none is current.
func (t *tenure) likelySuccessor() (successor string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	var least time.Duration
	for _, device := range t.set.Current {
		lag, confirmed := t.tracker.Lag(device, now)
		switch {
		case !confirmed: // such as this device
		case device == t.approach.device && now.Sub(t.approach.asked) <= askedAgain:
			return device
		case successor == "" || lag < least:
			successor = device
			least = lag
		}
	}
	return successor
}

func (t *tenure) successorStateOf(device string) successorState {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	f := t.feeds[feedID{device: device}]
	if f == nil {
		f = &feed{ended: true}
	}
	if a := t.approach; a.device != device || now.Sub(a.asked) > askedAgain {
		t.approach = approach{device: device, began: now}
		f.settle = true
		f.settled = false
		f.hurry.Wake()
		t.hurry.Wake()
	}
	t.approach.asked = now
	lag, _ := t.tracker.Lag(device, now) // without a version it is endless
	return successorState{
		waited: now.Sub(t.approach.began), lag: lag, settled: f.settled,
		reachable: !f.ended && now.Sub(f.heard) < silentFor,
		captured:  t.trouble == nil || now.Sub(t.captured) < silentFor,
	}
}
