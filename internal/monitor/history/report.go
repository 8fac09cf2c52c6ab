package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
)

// wordings has the words for an outage that lasts, and those before the length of one that has ended.
var wordings = map[string]struct{ lasts, ended string }{
	api.OutageUnheard:      {" may be down: its device is silent", " may have been down: its device was silent for "},
	api.OutageStarting:     {" is down while it starts or moves", " was down while it started or moved, for "},
	api.OutageNoHolder:     {" runs on no device", " ran on no device for "},
	api.OutageFailing:      {" is failing", " was failing for "},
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
	add := func(name string, spans []Span) {
		for _, s := range spans {
			if _, isOutage := wordings[s.Kind]; isOutage {
				h.Outages = append(h.Outages, api.Outage{Service: name, Kind: s.Kind, From: date(s.From), Until: date(s.Until), Text: name + s.words()})
			}
		}
	}
	add("", p.Gaps)
	for name, spans := range p.Down {
		add(name, spans)
	}
	if p.Blackout && p.Since >= oldest {
		h.Outages = append(h.Outages, api.Outage{Kind: api.OutageBlackout, Until: h.Since, Text: blackoutText})
	}
	slices.SortFunc(h.Outages, func(a, b api.Outage) int { return cmp.Or(b.From.Compare(a.From), cmp.Compare(a.Service, b.Service)) })
	for _, e := range slices.Backward(p.Events) {
		h.Events = append(h.Events, api.HistoryEvent{Time: date(e.Time), Text: e.Text})
	}
	return h
}

func (s Span) words() string {
	if s.Until == 0 {
		return wordings[s.Kind].lasts + "."
	}
	length := time.Duration(s.length()) * time.Millisecond
	return wordings[s.Kind].ended + format.Duration(max(length.Round(time.Second), time.Second)) + "."
}
