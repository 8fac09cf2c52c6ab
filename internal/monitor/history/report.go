package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// The outages of one incident begin and end within these times, in milliseconds. Both are well above the
	// seconds by which the records of two devices differ.
	beginTogether = raft.Time(10_000)
	endTogether   = raft.Time(60_000)
	// notable is longer than a planned move or the restart of an agent.
	notable  = raft.Time(5000)
	maxNamed = 4 // services in the text of an outage
)

// wordings has the words for an outage that lasts, and those before the length of one that has ended.
var wordings = map[string]struct{ lasts, ended string }{
	api.OutageUnheard:      {"perhaps down, on a silent device", "perhaps down, on a silent device, for "},
	api.OutageStarting:     {"still starting or moving", "starting or moving for "},
	api.OutageNoHolder:     {"still down", "down for "},
	api.OutageFailing:      {"still failing", "failing for "},
	api.OutageNoQuorum:     {"", "The cluster had no quorum for "},
	api.OutageQuorumWithin: {"", "The cluster had no quorum for up to "},
	noLeader:               {"", "The cluster had no leader for up to "},
	api.OutageUnrecorded:   {"This device has lost contact with the cluster", "Outages were not recorded for "},
}

const blackoutText = "The whole cluster was down, as after a power cut. The length is unknown."

// Report returns the outages and events for people. It counts back from now, the date at p.Now, so a clock that
// was wrong at the time does not matter.
func (p Past) Report(now time.Time) api.History {
	date := func(t raft.Time) time.Time {
		if t == 0 {
			return time.Time{}
		}
		return now.Add(time.Duration(int64(t)-int64(p.Now)) * time.Millisecond).UTC().Truncate(time.Millisecond)
	}
	h := api.History{Outages: []api.Outage{}, Events: []api.HistoryEvent{}}
	if p.Cluster == "" {
		return h
	}
	oldest := before(p.Now, maxAge.Milliseconds())
	h.Since = date(max(p.Since, oldest))
	for _, x := range p.incidents() {
		if x.end() >= oldest {
			h.Outages = append(h.Outages, api.Outage{Services: x.services(), Kind: x.apiKind(), From: date(x.From), Until: date(x.Until), Text: x.text()})
		}
	}
	for _, e := range slices.Backward(p.Events) {
		h.Events = append(h.Events, api.HistoryEvent{Time: date(e.Time), Text: e.Text})
	}
	return h
}

// outage is a span of one service.
type outage struct {
	Span
	service string
}

// incident is a line of the report. Its span is a gap of the cluster, or else covers its outages.
type incident struct {
	Span
	down map[string]raft.Time // for how long, by the name of the service
	// unheard has the services that were on a silent device during the gap, so their lengths are not known.
	unheard map[string]bool
}

// outages returns the oldest first.
func (p Past) outages() (all []outage) {
	for _, name := range slices.Sorted(maps.Keys(p.Down)) {
		for _, s := range p.Interruptions(name) {
			if s.isOutage() {
				all = append(all, outage{s, name})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b outage) int { return cmp.Compare(a.From, b.From) })
	return all
}

// incidents returns the newest first.
func (p Past) incidents() (all []incident) {
	begin := func(s Span) { all = append(all, incident{s, map[string]raft.Time{}, map[string]bool{}}) }
	for _, gap := range slices.Backward(slices.Concat(p.Failovers, p.Gaps)) {
		begin(gap)
	}
	if p.Blackout {
		begin(Span{Kind: api.OutageBlackout, Until: p.Since})
	}
	for _, o := range p.outages() {
		i := slices.IndexFunc(all, func(x incident) bool { return x.includes(o.Span) })
		if i < 0 {
			i = len(all)
			begin(o.Span)
		}
		all[i].add(o)
	}
	all = slices.DeleteFunc(all, incident.isBrief)
	slices.SortStableFunc(all, func(a, b incident) int { return cmp.Compare(b.From, a.From) })
	return all
}

func (x incident) apiKind() string {
	if x.Kind == noLeader {
		return api.OutageQuorumWithin
	}
	return x.Kind
}

func (x incident) ofCluster() bool { return !x.isOutage() }

// includes reports whether an outage belongs to the incident. One that outlasts it has a cause of its own.
func (x incident) includes(s Span) bool {
	switch {
	case x.Kind == api.OutageUnrecorded || s.end() > x.end()+endTogether:
		return false
	case x.ofCluster():
		touches := x.From < s.end() && s.From <= x.end()+notable
		return touches && x.From <= s.From+beginTogether
	case s.From > x.From+beginTogether || x.end() > s.end()+endTogether:
		return false
	case x.isWait():
		return s.isWait()
	}
	return x.Kind == s.Kind
}

func (x *incident) add(o outage) {
	if !x.ofCluster() {
		x.Kind = worse(x.Kind, o.Kind)
		x.Until = max(x.Until, o.Until)
	} else if !o.isDown() {
		x.unheard[o.service] = true
		return
	}
	x.down[o.service] += o.length()
}

func (x incident) isBrief() bool {
	if x.ofCluster() || x.Kind == api.OutageFailing {
		return false
	}
	return x.Until != 0 && slices.Max(x.lengths()) < notable
}

func (x incident) services() []string { return slices.Sorted(maps.Keys(x.down)) }

func (x incident) lengths() []raft.Time { return slices.Collect(maps.Values(x.down)) }

func (x incident) text() string {
	words := wordings[x.Kind]
	if x.Until == 0 {
		return label(x.services()) + words.lasts + "."
	}
	if !x.ofCluster() {
		return label(x.services()) + words.ended + spread(x.lengths()...) + "."
	}
	cause := blackoutText
	if x.Kind != api.OutageBlackout {
		cause = words.ended + spread(x.length()) + "."
	}
	return cause + x.effects()
}

// effects tells what an outage of the cluster did to the services.
func (x incident) effects() (text string) {
	known := incident{down: maps.Clone(x.down)}
	maps.DeleteFunc(known.down, func(name string, _ raft.Time) bool { return x.unheard[name] })
	effect := "down for another "
	if x.Kind == api.OutageNoQuorum || x.Kind == noLeader {
		effect = "down for "
	}
	if len(known.down) > 0 {
		text += " " + label(known.services()) + effect + spread(known.lengths()...) + "."
	}
	if len(x.unheard) > 0 {
		text += " " + label(slices.Sorted(maps.Keys(x.unheard))) + wordings[api.OutageUnheard].lasts + "."
	}
	return text
}

func label(services []string) string {
	switch n := len(services); {
	case n == 0:
		return ""
	case n > maxNamed:
		return fmt.Sprintf("%s and %d more: ", strings.Join(services[:maxNamed-1], ", "), n-maxNamed+1)
	}
	return strings.Join(services, ", ") + ": "
}

// spread returns the shortest and the longest of some lengths, as in "3s to 12s".
func spread(lengths ...raft.Time) string {
	words := func(t raft.Time) string {
		return format.Duration(max((time.Duration(t) * time.Millisecond).Round(time.Second), time.Second))
	}
	return strings.Join(slices.Compact([]string{words(slices.Min(lengths)), words(slices.Max(lengths))}), " to ")
}
