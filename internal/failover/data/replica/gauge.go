package replica

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// A higher lag is shown at once, and a lower one after lagHold. Each report goes to all devices.
	lagHold = 10 * time.Second
	// rateAfter is the time from which the speed of a copy is known.
	rateAfter = 2 * time.Second
)

// gauge turns the state of one stream into figures that seldom change.
type gauge struct {
	missing, total int64
	since          time.Time // from when missing has only fallen, at the speed of the link
	missingThen    int64
	lag            time.Duration
	lagAt          time.Time
}

func (g *gauge) note(missing, total int64, now time.Time) {
	if missing > g.missing || g.missing == g.total {
		g.since = now
		g.missingThen = missing
	}
	g.missing = missing
	g.total = total
}

func coarse(d time.Duration) time.Duration {
	switch {
	case d < 10*time.Second:
		return max(d.Round(time.Second), time.Second)
	case d < 2*time.Minute:
		return d.Round(10 * time.Second)
	}
	return d.Round(time.Minute)
}

func (g *gauge) following(lag time.Duration, now time.Time) api.DataProgress {
	if lag = coarse(lag); lag >= g.lag || now.Sub(g.lagAt) >= lagHold {
		g.lag = lag
		g.lagAt = now
	}
	return api.DataProgress{State: api.DataFollowing, BehindMS: g.lag.Milliseconds()}
}

func (g *gauge) copying(state string, now time.Time) api.DataProgress {
	p := api.DataProgress{State: state}
	if g.total > 0 {
		p.Percent = int(min(99, max(0, 100*(g.total-g.missing)/g.total)))
	}
	if done := g.missingThen - g.missing; done > 0 && g.missing > 0 && now.Sub(g.since) >= rateAfter {
		p.LeftMS = coarse(time.Duration(float64(now.Sub(g.since)) * float64(g.missing) / float64(done))).Milliseconds()
	}
	return p
}
