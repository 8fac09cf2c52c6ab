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

	// Stopped is the kind of a span in which a person had stopped the service, which is no outage.
	Stopped = "stopped"
)

// severity orders the kinds. One outage passes through several, and is known by the worst.
var severity = map[string]int{api.OutageUnheard: 1, api.OutageStarting: 2, api.OutageNoHolder: 3, api.OutageFailing: 4}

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
		}
		return moves
	}
	if c.led.own != 0 && o.Now > c.led.own+o.stretch(asleepAfter) {
		c.beginGap(c.led.own)
	}
	c.endGap(o)
	c.led = clocks{o.Now, o.Cluster}
	if o.AllTold {
		c.updateServices(o)
	}
	return moves
}

// lasting returns the span that has not ended, or nil.
func lasting(spans []Span) *Span {
	if n := len(spans); n > 0 && spans[n-1].Until == 0 {
		return &spans[n-1]
	}
	return nil
}

// beginGap begins a time in which this device knows nothing of the cluster.
func (c *Chronicle) beginGap(at raft.Time) {
	if c.past.InGap() {
		return
	}
	c.past.Gaps = keepLongest(c.past.Gaps, Span{Kind: api.OutageUnrecorded, From: at})
	for _, spans := range c.past.Down {
		closeLast(spans, at)
	}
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

// kindOf returns "" for a service that runs, and for a job that need not run.
func kindOf(s service.Status) string {
	switch {
	case s.State == api.ServiceUnknown:
		return api.OutageUnheard
	case s.State == api.ServiceRunning || !s.Permanent:
		return ""
	case s.Spec != nil && s.Spec.Stopped:
		return Stopped
	case s.State == api.ServiceFailing:
		return api.OutageFailing
	case service.AwaitsPerson(s.Service):
		return Stopped
	case s.Device == "" && !service.HasStandby(s.Service):
		return api.OutageNoHolder
	}
	return api.OutageStarting
}

func (c *Chronicle) updateServices(o Observation) {
	tokens := map[string]uint64{}
	for _, s := range o.Services {
		tokens[s.Name] = s.Token
		spans, known := c.past.Down[s.Name]
		if !known && len(c.past.Down) >= maxLocks {
			continue
		}
		if token, seen := c.tokens[s.Name]; seen && token != s.Token {
			loseHolder(spans)
		}
		kind := kindOf(s)
		at := o.Now
		if away := lasting(c.past.Away[s.Device]); away != nil && kind == api.OutageUnheard {
			at = max(away.From, c.past.unbrokenSince()) // silence is noticed some seconds late
		}
		if spans = advance(spans, kind, at); len(spans) > 0 {
			c.past.Down[s.Name] = spans
		}
	}
	for name, spans := range c.past.Down {
		if _, exists := tokens[name]; !exists {
			loseHolder(spans)
			closeLast(spans, o.Now)
		}
	}
	c.tokens = tokens
}

func (p Past) unbrokenSince() raft.Time {
	if n := len(p.Gaps); n > 0 {
		return p.Gaps[n-1].Until
	}
	return p.Since
}

// loseHolder makes an outage of a silence, because the holder has lost the lock over it.
func loseHolder(spans []Span) {
	if last := lasting(spans); last != nil && last.Kind == api.OutageUnheard {
		last.Kind = api.OutageNoHolder
	}
}

// advance returns the spans of a service whose state is of this kind from a time on.
func advance(spans []Span, kind string, at raft.Time) []Span {
	if kind == "" {
		return closeLast(spans, at)
	}
	if len(spans) == 0 {
		return []Span{{Kind: kind, From: at}}
	}
	last := &spans[len(spans)-1]
	if !last.continuesWith(kind, at) {
		return keepLongest(closeLast(spans, at), Span{Kind: kind, From: at})
	}
	last.Until = 0
	if severity[kind] > severity[last.Kind] {
		last.Kind = kind
	}
	return spans
}

// continuesWith makes one outage of a crash loop, in which the service runs for moments.
func (s Span) continuesWith(kind string, at raft.Time) bool {
	switch {
	case (s.Kind == Stopped) != (kind == Stopped):
		return false
	case s.Until == 0:
		return true
	case s.Kind != api.OutageFailing:
		return false
	}
	return kind == api.OutageFailing && at <= s.Until+maxGap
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
