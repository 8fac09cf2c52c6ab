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
	// resolution is about the time in which a report reaches the other devices.
	resolution = raft.Time(1000) // milliseconds
	maxNamed   = 4               // services in the text of an outage
)

// wordings has the words for an outage that lasts, and those before the length of one that has ended.
var wordings = map[string]struct{ lasts, ended string }{
	api.OutageUnheard:      {"perhaps down, on a silent device", "perhaps down, on a silent device, for "},
	api.OutageStarting:     {"still starting or moving", "starting or moving for "},
	api.OutageNoHolder:     {"still on no device", "on no device for "},
	api.OutageFailing:      {"still failing", "failing for "},
	api.OutageNoQuorum:     {"", "The whole cluster was down, without a quorum, for "},
	api.OutageQuorumWithin: {"", "The whole cluster was down, without a quorum, for up to "},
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
	for _, o := range p.outages() {
		h.Outages = append(h.Outages, api.Outage{Services: o.services, Kind: o.Kind, From: date(o.From), Until: date(o.Until), Text: o.label() + o.words()})
	}
	if p.Blackout && p.Since >= oldest {
		h.Outages = append(h.Outages, api.Outage{Kind: api.OutageBlackout, Until: h.Since, Text: blackoutText})
	}
	for _, e := range slices.Backward(p.Events) {
		h.Events = append(h.Events, api.HistoryEvent{Time: date(e.Time), Text: e.Text})
	}
	return h
}

// outage is a span with the services that it has hit, or with none for the whole cluster.
type outage struct {
	Span
	services []string
}

// outages returns the newest first. Services that went and came back together share one.
func (p Past) outages() (all []outage) {
	for _, name := range slices.Sorted(maps.Keys(p.Down)) {
		others := len(all)
		for _, s := range p.Down[name] {
			if !s.isOutage() {
				continue
			}
			if i := slices.IndexFunc(all[:others], func(o outage) bool { return o.coincides(s) }); i >= 0 {
				all[i].services = slices.Compact(append(all[i].services, name))
			} else {
				all = append(all, outage{s, []string{name}})
			}
		}
	}
	for _, gap := range p.Gaps {
		all = append(all, outage{Span: gap})
	}
	slices.SortStableFunc(all, func(a, b outage) int { return cmp.Compare(b.From, a.From) })
	return all
}

// isOutage is false for a start so short that it may be only the delay of a report.
func (s Span) isOutage() bool {
	if s.Kind == api.OutageStarting && s.Until != 0 {
		return s.length() >= resolution
	}
	return severity[s.Kind] > 0
}

func (s Span) coincides(other Span) bool {
	apart := func(a, b raft.Time) raft.Time { return max(a, b) - min(a, b) }
	return max(apart(s.From, other.From), apart(s.Until, other.Until)) <= resolution && s.Kind == other.Kind
}

func (o outage) label() string {
	switch n := len(o.services); {
	case n == 0:
		return ""
	case n > maxNamed:
		return fmt.Sprintf("%s and %d more: ", strings.Join(o.services[:maxNamed-1], ", "), n-maxNamed+1)
	}
	return strings.Join(o.services, ", ") + ": "
}

func (s Span) words() string {
	if s.Until == 0 {
		return wordings[s.Kind].lasts + "."
	}
	length := time.Duration(s.length()) * time.Millisecond
	return wordings[s.Kind].ended + format.Duration(max(length.Round(time.Second), time.Second)) + "."
}
