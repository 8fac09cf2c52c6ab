package web

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

// View has the contents of the page. Times are milliseconds since 1970 by the clock of this
// device.
type View struct {
	Version  string     `json:"version"`
	Cluster  string     `json:"cluster"`
	Node     string     `json:"node"`
	Answer   api.Answer `json:"answer"`
	Findings []Finding  `json:"findings"`
	Members  []Member   `json:"members"`
	Locks    []Lock     `json:"locks"`
	Events   []Event    `json:"events"` // the newest first
	Measured Measured   `json:"measured"`
	Created  int64      `json:"created"`         // the cluster time is 0 at this time
	Known    int64      `json:"known,omitempty"` // the history begins at this time
	Zone     int        `json:"zone"`            // seconds by which the device's clock is ahead of UTC

	Reason  string   `json:"reason,omitempty"` // the line below the verdict
	Outages []Outage `json:"outages"`          // the newest first
	// Leaderless means that no standby can take over, whatever its state.
	Leaderless bool `json:"leaderless,omitempty"`
	// Old means that this device may lack changes of the shared state.
	Old        bool                   `json:"old,omitempty"`
	FailedJobs map[string][]FailedJob `json:"failed_jobs,omitempty"` // by the name of the queue
	Queues     []api.Queue            `json:"queues,omitempty"`
	Outbox     []api.OutboxQueue      `json:"outbox,omitempty"`
}

// MaxFailedJobs is the number of failed jobs that the page lists for one queue.
const MaxFailedJobs = 5

// FailedJob is a job that its queue has set aside.
type FailedJob struct {
	ID       uint64 `json:"id,string"`           // a number of JavaScript has only 53 bits
	ExitCode int    `json:"exit_code,omitempty"` // 0 if it has failed in another way
}

// Outage is an api.Outage with the times of a View.
type Outage struct {
	Services []string `json:"services,omitempty"`
	Kind     string   `json:"kind"`
	From     int64    `json:"from,omitempty"`
	Until    int64    `json:"until,omitempty"`
	Text     string   `json:"text"`
}

// Finding is a finding of the status, without the text that the answer already has.
type Finding struct {
	Text string `json:"text,omitempty"`
	Next string `json:"next,omitempty"` // a command

	Place  string `json:"place"`
	Title  string `json:"title,omitempty"`  // the beginning of Text
	Urgent bool   `json:"urgent,omitempty"` // it needs a person
}

// Span is a time in which a device held a lock or was away, or in which a service was interrupted.
type Span struct {
	Name  string `json:"name,omitempty"` // the name of the lock's owner; "" for an absence
	From  int64  `json:"from"`
	Until int64  `json:"until,omitempty"` // 0 if the span has not ended
	Kind  string `json:"kind,omitempty"`  // of an interruption
}

// Member is a device.
type Member struct {
	Name      string  `json:"name"`
	Self      bool    `json:"self,omitempty"`
	Leader    bool    `json:"leader,omitempty"`
	State     string  `json:"state"`
	Drained   bool    `json:"drained,omitempty"`
	Since     int64   `json:"since,omitempty"`
	Away      []Span  `json:"away"`
	CardYears float64 `json:"card_years,omitempty"`
	Host      string  `json:"host,omitempty"`    // the IP address as URLs write it, with brackets for IPv6
	Address   string  `json:"address,omitempty"` // for people
	Release   string  `json:"release,omitempty"`
}

// Lock is a service with its lock.
type Lock struct {
	Name    string   `json:"name"`
	State   string   `json:"state"`
	Owner   string   `json:"owner,omitempty"`
	Since   int64    `json:"since"`
	Address string   `json:"address,omitempty"`
	Waiting []string `json:"waiting"`
	Held    []Span   `json:"held"`
	Breaks  []Span   `json:"breaks"` // the times in which it is not known to have run

	Service  string   `json:"service"` // the state of the service; State is that of its lock
	Detail   string   `json:"detail,omitempty"`
	Device   string   `json:"device,omitempty"` // differs from Owner under a forced pin
	Pinned   bool     `json:"pinned,omitempty"`
	Ready    []string `json:"ready,omitempty"`     // names of standbys
	HasLag   bool     `json:"has_lag,omitempty"`   // Ready also has their lags
	NotReady []string `json:"not_ready,omitempty"` // the reasons of the other standbys that are alive
	Trouble  bool     `json:"trouble,omitempty"`   // it needs a person
}

// Event is a line of the history.
type Event struct {
	Time int64  `json:"time"`
	Text string `json:"text"`
}

// Measured has the measurements of this device.
type Measured struct {
	history.Measured
	Card      []uint64 `json:"card,omitempty"` // bytes written to the card per day, today last
	CardYears float64  `json:"card_years,omitempty"`
}

// Facts are the input for a View.
type Facts struct {
	Now        time.Time
	Cluster    raft.Time  // the cluster time at Now
	Status     api.Status // from health.PublicStatus
	Past       history.Past
	Measured   Measured
	FailedJobs map[string][]FailedJob // by the name of the queue
}

// viewer creates views. Two views are equal unless the state of the cluster has changed.
type viewer struct {
	offset  int64            // between the wall clock and that of the history, in milliseconds
	created int64            // between the wall clock and the cluster time
	since   map[string]int64 // the times in the last view since which the locks have their states
	// measured changes with each write, so views get new values once a minute only.
	measured   Measured
	measuredAt time.Time
}

// jitter is the greatest difference, in milliseconds, between two computed values of the same
// time. Each view computes its times again, from two clocks with slightly different speeds.
const jitter = 2000

// steady returns the last value of a time, unless the new value really differs.
func steady(last, ms int64) int64 {
	if last-jitter < ms && ms < last+jitter {
		return last
	}
	return ms
}

// view returns the view for f.
func (v *viewer) view(f Facts) View {
	s := health.Labelled(f.Status)
	since := map[string]int64{}
	f.Past.Now = cmp.Or(f.Past.Now, f.Cluster)
	v.offset = steady(v.offset, f.Now.UnixMilli()-int64(f.Past.Now))
	v.created = steady(v.created, f.Now.UnixMilli()-int64(f.Cluster))
	layout := health.Arrange(s)
	wallTime := func(t raft.Time) int64 {
		if t == 0 {
			return 0
		}
		return v.offset + int64(t)
	}
	spans := func(all []history.Span) []Span {
		out := []Span{}
		for _, s := range all {
			out = append(out, Span{s.Device, wallTime(s.From), wallTime(s.Until), s.Kind})
		}
		return out
	}
	out := View{
		Version: s.Version, Cluster: s.Cluster.Name, Node: s.Node.Name, Answer: s.Answer, Findings: findings(layout),
		Members: []Member{}, Locks: []Lock{}, Events: []Event{}, Created: v.created, Known: wallTime(f.Past.Since),
		Leaderless: s.Cluster.Leader == "", Old: s.Cluster.Leader == "" || s.Node.Behind, FailedJobs: f.FailedJobs,
		Reason: layout.Reason, Queues: s.Queues, Outbox: s.Outbox.Queues, Outages: outages(f.Past.Report(time.UnixMilli(wallTime(f.Past.Now)))),
	}
	if _, out.Zone = f.Now.Zone(); f.Now.Sub(v.measuredAt) >= time.Minute || len(f.Measured.Traffic) != len(v.measured.Traffic) {
		v.measured, v.measuredAt = f.Measured, f.Now
	}
	out.Measured = v.measured
	for _, m := range health.ByName(s.Members) {
		one := Member{Name: m.Name, Self: m.Self, Leader: m.Leader, State: m.State, Drained: m.Drained, Away: spans(f.Past.Away[m.ID]), CardYears: m.CardYears, Host: Host(m.Address)}
		one.Address = health.AddressOf(m)
		one.Release = m.Version
		if since, err := time.Parse(time.RFC3339, m.Since); err == nil {
			one.Since = since.UnixMilli()
			if n := len(one.Away); n == 0 || one.Away[n-1].Until != 0 { // without a leader the history does not grow
				one.Away = append(one.Away, Span{From: one.Since})
			}
		}
		out.Members = append(out.Members, one)
	}
	for _, x := range s.Services {
		l, _ := service.LockOf(s, x.Name)
		state := l.Name + " " + l.State + " " + l.Owner
		since[state] = steady(v.since[state], f.Now.UnixMilli()-l.SinceMS)
		if l.SinceMS == 0 { // the time is unknown, and must not change with each view
			since[state] = cmp.Or(v.since[state], since[state])
		}
		one := Lock{Name: l.Name, State: l.State, Owner: l.OwnerName, Since: since[state], Address: l.Address, Waiting: append([]string{}, l.Waiting...), Held: spans(f.Past.Locks[l.Name])}
		one.Breaks = spans(f.Past.Interruptions(x.Name))
		one.fixHeld()
		one.setService(x, s, layout)
		out.Locks = append(out.Locks, one)
	}
	for _, e := range slices.Backward(f.Past.Events) {
		out.Events = append(out.Events, Event{wallTime(e.Time), e.Text})
	}
	v.since = since
	return out
}

func outages(h api.History) []Outage {
	milliseconds := func(t time.Time) int64 {
		if t.IsZero() {
			return 0
		}
		return t.UnixMilli()
	}
	out := []Outage{}
	for _, o := range h.Outages {
		out = append(out, Outage{o.Services, o.Kind, milliseconds(o.From), milliseconds(o.Until), o.Text})
	}
	return out
}

// setService keeps the notes that a finding below the tables has too, because that may be many screens away on a phone.
func (l *Lock) setService(s api.Service, status api.Status, layout health.Layout) {
	notes := health.NotesOf(s, status.Members, []api.Finding{layout.Advice})
	l.Service = s.State
	l.Detail = notes.Detail
	l.Device = s.DeviceName
	l.Pinned = s.Pinned
	l.Ready = service.ReadyWithLag(s)
	l.HasLag = slices.ContainsFunc(s.Standbys, func(b api.Standby) bool { return b.Ready && b.Data != nil })
	l.NotReady = notes.Standbys
	l.Trouble = slices.ContainsFunc(status.Findings, func(x api.Finding) bool { return slices.Contains(x.Hits(), s.Name) && x.NeedsPerson() })
}

// fixHeld makes the last span agree with the state of the lock. The history may be older.
func (l *Lock) fixHeld() {
	n := len(l.Held)
	if l.State == api.LockHeld && n == 0 {
		l.Held = append(l.Held, Span{Name: l.Owner, From: l.Since})
	}
	if l.State != api.LockHeld && n > 0 && l.Held[n-1].Until == 0 {
		l.Held[n-1].Until = l.Since
	}
}

// Host returns the host of an address with a port, as URLs write it. It returns "" for addresses
// that browsers do not support.
func Host(address string) string {
	a, err := netip.ParseAddrPort(address)
	switch ip := a.Addr().Unmap(); {
	case err != nil || ip.Zone() != "":
		return ""
	case ip.Is6():
		return "[" + ip.String() + "]"
	default:
		return ip.String()
	}
}
