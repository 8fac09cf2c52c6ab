package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// electionSlack is longer than an election, and than cluster time goes on without a quorum.
	electionSlack = 5 * time.Second
	// asleepAfter is several times the pause between two observations.
	asleepAfter = 30 * time.Second
)

// noLeader is the kind of Past.Failovers. The API reports it as api.OutageQuorumWithin, because services may have run.
const noLeader = "no_leader"

// Observation is what a device knows at one moment.
type Observation struct {
	Now      raft.Time // by Clock
	Cluster  raft.Time // the cluster time
	Pace     pace.Pace
	Status   api.Status
	Services []service.Status
	AllTold  bool // the reports of all living devices have arrived
}

func (o Observation) stretch(d time.Duration) raft.Time {
	return raft.Time(o.Pace.Stretch(d).Milliseconds())
}

// clocks are the two times of an Observation.
type clocks struct{ own, cluster raft.Time }

// leaderSilence is a silence of the leader that is longer than the pause between two heartbeats. Zero means none.
type leaderSilence struct {
	from raft.Time
	term uint64
}

// Observe is See, and also records the outages.
func (c *Chronicle) Observe(o Observation) []Move {
	moves := c.See(o.Status, o.Now)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.past.Cluster == "" {
		return moves
	}
	if o.Status.Cluster.Leader == "" {
		if ago := o.Status.Cluster.LeaderContactMS; ago != nil && raft.Time(*ago) >= o.stretch(electionSlack) {
			c.beginGap(before(o.Now, *ago))
			c.updateServices(o)
		}
		c.noteSilence(o)
		return moves
	}
	if c.hasSlept(o) {
		c.beginGap(c.led.own)
		for name := range c.known {
			c.store(name, advance(c.past.Down[name], Span{Kind: api.OutageUnrecorded, From: c.led.own}))
		}
	}
	c.noteFailover(o)
	c.endGap(o)
	c.led = clocks{o.Now, o.Cluster}
	if o.AllTold {
		c.updateServices(o)
	}
	return moves
}

// noteSilence keeps the term in which the silence began, because an election may take several terms.
func (c *Chronicle) noteSilence(o Observation) {
	ago := o.Status.Cluster.LeaderContactMS
	overdue := ago != nil && *ago >= (time.Duration(o.Pace)+electionSlack).Milliseconds()
	if overdue && c.silence.from == 0 {
		c.silence = leaderSilence{before(o.Now, *ago), o.Status.Node.Term}
	}
}

// noteFailover records a silence of the leader that has ended in a new term. With a long election timeout, no gap
// shows that time: a follower keeps its silent leader until the election.
func (c *Chronicle) noteFailover(o Observation) {
	replaced := c.silence.from != 0 && c.silence.term != o.Status.Node.Term
	if replaced && !c.past.InGap() {
		c.past.Failovers = keepLongest(c.past.Failovers, Span{Kind: noLeader, From: c.silence.from, Until: o.Now})
	}
	c.silence = leaderSilence{}
	c.noteSilence(o)
}

// hasSlept reports whether a time has passed without any observation.
func (c *Chronicle) hasSlept(o Observation) bool {
	if c.led.own == 0 || c.past.InGap() {
		return false
	}
	return o.Now > c.led.own+o.stretch(asleepAfter)
}

// lasting returns the span that has not ended, or nil.
func lasting(spans []Span) *Span {
	if n := len(spans); n > 0 && spans[n-1].Until == 0 {
		return &spans[n-1]
	}
	return nil
}

// beginGap begins a time in which this device knows only what it runs itself.
func (c *Chronicle) beginGap(at raft.Time) {
	if c.past.InGap() {
		return
	}
	c.past.Gaps = keepLongest(c.past.Gaps, Span{Kind: api.OutageUnrecorded, From: at})
}

func (c *Chronicle) endGap(o Observation) {
	gap := lasting(c.past.Gaps)
	if gap == nil {
		return
	}
	closeLast(c.past.Gaps, o.Now)
	missed := int64(o.Now-c.led.own) - (int64(o.Cluster) - int64(c.led.cluster))
	gap.Kind = kindOfGap(int64(gap.length()), missed, int64(o.stretch(electionSlack)))
	c.settled = false
}

// kindOfGap tells what the cluster did in a gap by the time that its clock has missed, which stands still without
// a quorum. That clock misses even more if a restarted leader has set it back to the last entry.
func kindOfGap(length, missed, slack int64) string {
	switch {
	case missed < min(slack, length/2):
		return api.OutageUnrecorded
	case length-slack <= missed && missed <= length+slack:
		return api.OutageNoQuorum
	}
	return api.OutageQuorumWithin
}

// keepLongest appends a span to those that have ended. At the limit the shortest goes, so that many restarts do
// not push out the outage of last night.
func keepLongest(spans []Span, next Span) []Span {
	if n := len(spans); n > 0 {
		next.From = max(next.From, spans[n-1].Until)
	}
	if len(spans) >= maxSpans {
		i := slices.Index(spans, slices.MinFunc(spans, func(a, b Span) int { return cmp.Compare(a.length(), b.length()) }))
		spans = slices.Delete(spans, i, i+1)
	}
	return append(spans, next)
}

// length is 0 for a span that has not ended.
func (s Span) length() raft.Time { return max(s.Until, s.From) - s.From }

// end is far in the future for a span that has not ended.
func (s Span) end() raft.Time { return cmp.Or(s.Until, 1<<62) }
