package agent

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// setNotices gives the server two texts for other devices: the report of this device for the leader,
// and the summary of all devices that this device sends while it leads.
func (a *agent) setNotices(ctx context.Context, f health.Facts) {
	d := a.current()
	if d == nil || f.Status.Node.State != "member" {
		return
	}
	others := f.Reports
	f.Reports = nil
	own, _ := health.Judge(&f)
	traits := a.traits(d, f.Status)
	traits.Device = ""
	reports := health.ReportsOf(own, string(d.self))
	all := slices.Concat(reports, others)
	for i := range reports {
		reports[i].Device = "" // the leader knows the sender
	}
	report := d.long.publish(topicReport, health.Summary{Reports: reports, Traits: []health.Traits{traits}})
	summary := d.long.publish(topicSummary, health.Summary{Absent: d.view.absences(), Reports: all, Traits: f.Traits})
	if notices := report + summary; notices != d.notices {
		if err := d.server.SetNotices(ctx, report, summary); err == nil { // it fails only during shutdown
			d.notices = notices
		}
	}
}

// traits returns the facts about this device that all devices show.
func (a *agent) traits(d *device, s api.Status) health.Traits {
	t := health.Traits{Device: s.Node.ID, Waits: a.locks.Waiting(), Level: lock.KnownLevel(), Programs: a.services.reports()}
	a.absence.addDoubts(t.Programs)
	t.Inherited = a.locks.Inherited()
	t.Behind = s.Node.Behind
	t.App = a.program.traits()
	t.Bridge = a.brokers.bridgeSum()
	t.Reach = d.reach.reach()
	t.Broker = d.spare.place()
	t.IP = d.ip.get(a.listensAt)
	t.OneVoter = a.cfg.MaxVoters == 1
	if s.Storage.Forecast != nil {
		t.CardYears = health.RoundYears(s.Storage.Forecast.Years)
	}
	return t
}

// summaryOf returns the reports and traits of the other devices. A follower has them from the summary
// of its leader. complete reports whether there is such a summary, which also lists the absent members.
func (n *longNotices) summaryOf(st server.Status) (s health.Summary, complete bool) {
	if st.Role != raft.Leader {
		text := st.Known[st.Leader].Notice
		s = n.read(noticeSource{st.Leader, topicSummary}, text)
		own := string(st.ID) // this device has newer facts of its own
		s.Reports = slices.DeleteFunc(s.Reports, func(r health.Report) bool { return r.Device == own })
		s.Traits = slices.DeleteFunc(s.Traits, func(t health.Traits) bool { return t.Is(own) })
		return s, text != ""
	}
	for _, m := range st.Config.Members {
		notice := n.read(noticeSource{m.ID, topicReport}, st.Known[m.ID].Notice)
		for _, r := range notice.Reports {
			r.Device = string(m.ID)
			s.Reports = append(s.Reports, r)
		}
		for _, t := range notice.Traits {
			t.Device = string(m.ID)
			s.Traits = append(s.Traits, t)
		}
	}
	return s, false
}
