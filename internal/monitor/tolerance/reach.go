package tolerance

import "time"

// Reach is what a device knows of its best path to another. The two bounds differ while a path is in doubt.
// "Everything is fine" rests on Sure and an alarm on Possible, so that a doubt leads to neither.
type Reach struct {
	Sure     Path `json:"s"` // it has carried the last probe
	Possible Path `json:"p"` // all better ones have failed for long
}

// Unknown is the Reach before the first probe.
var Unknown = Reach{Sure: None, Possible: Direct}

// InDoubt reports whether further probes have to decide.
func (r Reach) InDoubt() bool { return r.Sure != r.Possible }

// Worse combines what the two ends know. They probe at different times, so one of them sees a fault first.
func Worse(a, b Reach) Reach {
	return Reach{Sure: min(a.Sure, b.Sure), Possible: min(a.Possible, b.Possible)}
}

// Probes derives a Reach from the results of probes.
type Probes struct {
	Reach
	failing time.Duration // for which the probes in a row have tried Possible in vain
}

// After adds a probe, which has found a path within some time. A path is given up after patience.
func (p Probes) After(found Path, took, patience time.Duration) Probes {
	p.Sure = found
	p.failing += took
	if found >= p.Possible || p.failing >= patience {
		p.Possible = found
		p.failing = 0
	}
	return p
}

// Interrupted is for the time in which the other device is away. Its silence says nothing against the path,
// and it may come back in another network. A path that was given up stays so until a probe passes.
func (p Probes) Interrupted() Probes {
	return Probes{Reach: Reach{Sure: None, Possible: p.Possible}}
}
