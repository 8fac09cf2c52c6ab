package history

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

// The kinds of spans in which a service does not run, and is not missed.
const (
	stopped = "stopped" // by a person
	added   = "added"   // it waits for its very first run
)

// reportDelay is the time for which a service may seem to run on a restarted device that has yet to report on it.
const reportDelay = raft.Time(2000) // milliseconds

// severity orders the kinds in which a service is known to be down. An outage is named after its worst.
var severity = map[string]int{api.OutageStarting: 1, api.OutageNoHolder: 2, api.OutageFailing: 3}

func worse(a, b string) string {
	if severity[b] > severity[a] {
		return b
	}
	return a
}

func (s Span) isDown() bool { return severity[s.Kind] > 0 }

func (s Span) isOutage() bool { return s.isDown() || s.Kind == api.OutageUnheard }

func (s Span) isWait() bool { return s.Kind == api.OutageStarting || s.Kind == api.OutageNoHolder }

// kindOf returns "" for a service that runs, and for a job that need not run.
func kindOf(s service.Status) string {
	switch {
	case s.State == api.ServiceUnknown && s.Cause == api.CauseNoQuorum:
		return api.OutageNoHolder
	case s.State == api.ServiceUnknown:
		return api.OutageUnheard
	case s.State == api.ServiceRunning || !s.Permanent:
		return ""
	case s.Spec != nil && s.Spec.Stopped:
		return stopped
	case s.State == api.ServiceFailing:
		return api.OutageFailing
	case service.AwaitsPerson(s.Service):
		return stopped
	case s.Device == "" && !service.HasStandby(s.Service):
		return api.OutageNoHolder
	}
	return api.OutageStarting
}

func (c *Chronicle) updateServices(o Observation) {
	known := map[string]bool{}
	for _, s := range o.Services {
		known[s.Name] = true
		spans := c.past.Down[s.Name]
		if c.past.ranUnseen(s, o.Status.Node.ID) {
			last := lasting(spans)
			*last = Span{Kind: api.OutageUnheard, From: last.From}
		} else {
			spans = loseHolder(spans, s.Token, o.Now)
		}
		next := c.past.spanOf(s, o.Now)
		l, _ := service.LockOf(o.Status, s.Name)
		switch {
		case c.known == nil && c.past.Resumed:
			spans = []Span{{Kind: api.OutageUnrecorded, From: 1}}
			next.From = c.past.lastBreak()
		case next.isWait() && c.isNew(s.Name):
			next.Kind = added
		case isAbandoned(s) && l.LostBy != "" && lasting(spans) != nil && lasting(spans).isOutage():
			next.Kind = api.OutageNoHolder
		}
		c.store(s.Name, advance(spans, next))
	}
	for name, spans := range c.past.Down {
		if !known[name] {
			c.past.Down[name] = closeLast(loseHolder(spans, 0, o.Now), o.Now)
		}
	}
	c.known = known
	c.noteVanished(o)
}

// isAbandoned reports whether no program holds a plain lock, or waits for it.
func isAbandoned(s service.Status) bool {
	return s.Spec == nil && s.State == api.ServiceStopped && !service.HasStandby(s.Service)
}

// noteVanished adds an event for each program that was to go on, and that no device has any more. A plain lock has
// no definition, so its row may leave the status at any time.
func (c *Chronicle) noteVanished(o Observation) {
	awaited := map[string]bool{}
	for _, s := range o.Services {
		switch {
		case s.Spec != nil:
			delete(c.awaited, s.Name)
		case isAbandoned(s):
		case s.Permanent || s.State == api.ServiceUnknown || c.awaited[s.Name]:
			awaited[s.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.awaited)) {
		if !awaited[name] {
			c.add(name+" no longer runs, and no device waits to run it.", o.Now)
		}
	}
	c.awaited = awaited
}

func (c *Chronicle) isNew(name string) bool {
	if last := lasting(c.past.Down[name]); last != nil {
		return last.Kind == added
	}
	return !c.known[name]
}

// store makes room at the cost of the services that have had no outage.
func (c *Chronicle) store(name string, spans []Span) {
	if len(spans) == 0 {
		return
	}
	delete(c.past.Down, name)
	if len(c.past.Down) >= maxLocks {
		maps.DeleteFunc(c.past.Down, func(_ string, other []Span) bool {
			return lasting(other) == nil && !slices.ContainsFunc(other, Span.isOutage)
		})
	}
	if len(c.past.Down) < maxLocks {
		c.past.Down[name] = spans
	}
}

// spanOf returns the span that the present state of a service begins.
func (p Past) spanOf(s service.Status, now raft.Time) Span {
	next := Span{Kind: kindOf(s), From: now}
	if next.Kind != api.OutageUnheard {
		return next
	}
	if !s.Pinned {
		next.Token = s.Token
	}
	// Silence is noticed some seconds late.
	if away := lasting(p.Away[s.Device]); away != nil {
		next.From = max(away.From, p.lastBreak())
	} else if p.InGap() {
		next.From = p.lastBreak()
	}
	return next
}

// lastBreak returns the time at which this device last found or lost its cluster.
func (p Past) lastBreak() raft.Time {
	if n := len(p.Gaps); n > 0 {
		return max(p.Gaps[n-1].From, p.Gaps[n-1].Until)
	}
	return p.Since
}

// ranUnseen reports whether a service comes out of a gap with a pin to another device, which needs no quorum.
func (p Past) ranUnseen(s service.Status, self string) bool {
	last := lasting(p.Down[s.Name])
	if last == nil || last.From >= p.lastBreak() {
		return false
	}
	pinnedElsewhere := s.Pinned && s.Device != self
	return pinnedElsewhere && last.isOutage()
}

// loseHolder makes an outage of a silence if the holder has lost its token before the service was seen to run again.
func loseHolder(spans []Span, token uint64, now raft.Time) []Span {
	until := now
	for i, s := range slices.Backward(spans) {
		if s.end()+reportDelay < until || !s.isOutage() {
			break
		}
		if s.Token != 0 && s.Token != token {
			later := slices.Clone(spans[i+1:])
			spans = advance(spans[:i], Span{Kind: api.OutageNoHolder, From: s.From})
			for _, next := range later {
				spans = advance(spans, next)
			}
			return spans
		}
		until = s.From
	}
	return spans
}

// advance returns the spans of a service whose state is that of next from its beginning on.
func advance(spans []Span, next Span) []Span {
	if next.Kind == "" {
		return closeLast(spans, next.From)
	}
	next.Until = 0
	if len(spans) == 0 || !spans[len(spans)-1].continuesWith(next) {
		return keepLongest(closeLast(spans, next.From), next)
	}
	last := &spans[len(spans)-1]
	last.Until = 0
	last.Kind = worse(last.Kind, next.Kind)
	return spans
}

// continuesWith also makes one outage of a crash loop, in which the service runs for moments.
func (s Span) continuesWith(next Span) bool {
	if next.From <= s.end()+reportDelay {
		bothDown := s.isDown() && next.isDown()
		return bothDown || s.Kind == next.Kind
	}
	loops := s.Kind == api.OutageFailing && next.Kind == api.OutageFailing
	return loops && next.From <= s.Until+maxGap
}

// Interruptions returns the times in which a service is not known to have run, the oldest first. Where the
// cluster may have worked without this device, it may have run the service too, so those parts are unrecorded.
func (p Past) Interruptions(name string) []Span {
	spans := p.Down[name]
	for _, gap := range p.Gaps {
		if gap.Kind == api.OutageNoQuorum {
			continue
		}
		var parts []Span
		for _, s := range spans {
			parts = append(parts, s.cutBy(gap)...)
		}
		spans = parts
	}
	return spans
}

func (s Span) cutBy(gap Span) (parts []Span) {
	inside := Span{Kind: api.OutageUnrecorded, From: max(s.From, gap.From), Until: s.Until}
	if !s.isOutage() || inside.From >= min(s.end(), gap.end()) {
		return []Span{s}
	}
	if s.From < gap.From {
		parts = append(parts, Span{Kind: s.Kind, From: s.From, Until: gap.From})
	}
	if s.end() <= gap.end() {
		return append(parts, inside)
	}
	inside.Until = gap.Until
	return append(parts, inside, Span{Kind: s.Kind, From: gap.Until, Until: s.Until})
}
