package history

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// witness is a device that observes the service wiki every five seconds.
type witness struct {
	Chronicle
	date    time.Duration // since midnight
	uptime  time.Duration
	cluster raft.Time
	token   uint64
}

func (w *witness) pass(d time.Duration) {
	w.date += d
	w.uptime += d
}

func (w *witness) sees(state string, d time.Duration) *witness {
	wiki := api.Service{Name: "wiki", State: state, Device: "attic", Token: w.token + 1, Spec: &service.Spec{Stopped: state == api.ServiceStopped}}
	for range d / (5 * time.Second) {
		w.Observe(Observation{Now: Clock(w.uptime), Cluster: w.cluster, Status: status("", 0, 0), Services: []service.Status{{Service: wiki, Permanent: true}}, AllTold: true})
		w.pass(5 * time.Second)
		w.cluster += 5 * second
	}
	return w
}

func (w *witness) runs(d time.Duration) *witness { return w.sees(api.ServiceRunning, d) }

// alone passes a time without a leader, in which the cluster time changes by counted.
func (w *witness) alone(d, counted time.Duration) *witness {
	w.pass(d)
	w.Observe(Observation{Now: Clock(w.uptime), Status: api.Status{Cluster: api.Cluster{LeaderContactMS: new(d.Milliseconds())}}})
	w.cluster += raft.Time(counted.Milliseconds())
	return w
}

func (w *witness) asks(other *witness) *witness {
	w.Adopt(other.Past(Clock(other.uptime)), Clock(w.uptime))
	w.Settle(true)
	return w
}

func (w *witness) tells() string {
	var lines []string
	for _, o := range w.Past(Clock(w.uptime)).Report(time.Unix(0, 0).Add(w.date)).Outages {
		lines = append(lines, o.From.Format("15:04 ")+o.Text)
	}
	return strings.Join(lines, " ")
}

func TestWhatWasDown(t *testing.T) {
	const minute, hour = time.Minute, time.Hour
	atOne := func() *witness { return new(witness).runs(hour) }
	failed := func() *witness { return atOne().sees(api.ServiceFailing, minute).runs(59 * minute) }
	rebooted := func() *witness { return (&witness{Chronicle: Chronicle{Resumed: true}, date: 2 * hour}).runs(minute) }
	failedOver := atOne().sees(api.ServiceUnknown, minute)
	failedOver.token++
	const failure = "01:00 wiki: failing for 1m0s."
	const house = "The cluster had no quorum for "
	for name, c := range map[string]struct {
		w    *witness
		want string
	}{
		"a stop on purpose":         {atOne().sees(api.ServiceStopped, hour), ""},
		"a crash loop":              {atOne().sees(api.ServiceFailing, 25*time.Second).runs(5*time.Second).sees(api.ServiceFailing, 30*time.Second), failure},
		"a silent holder":           {atOne().sees(api.ServiceUnknown, minute), "01:00 wiki: perhaps down, on a silent device, for 1m0s."},
		"a failover":                {failedOver.sees(api.ServiceStarting, minute), "01:00 wiki: down for 2m0s."},
		"an election":               {atOne().alone(2*time.Second, time.Second), ""},
		"no quorum":                 {failed().alone(3*hour, time.Second), "02:00 " + house + "3h0m. " + failure},
		"cluster time goes back":    {failed().alone(3*hour, -hour), "02:00 " + house + "up to 3h0m. " + failure},
		"cut off":                   {atOne().alone(hour, hour), "01:00 Outages were not recorded for 1h0m."},
		"cut off, and told":         {atOne().alone(hour, hour).runs(minute).asks(failed().runs(minute)), failure},
		"one reboot":                {rebooted().asks(failed().runs(minute)), failure},
		"before anyone answers":     {rebooted(), ""},
		"a power cut":               {rebooted().asks(rebooted()), "00:00 " + blackoutText},
		"a start after a power cut": {(&witness{Chronicle: Chronicle{Resumed: true}}).sees(api.ServiceStarting, minute).asks(rebooted()), "00:00 " + blackoutText + " wiki: down for another 1m0s."},
		"a new cluster":             {atOne().asks(atOne()), ""},
	} {
		if got := c.w.runs(minute).tells(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	w := failed()
	for range 2 * maxSpans {
		w.sees(api.ServiceStarting, 5*time.Second).runs(minute)
	}
	if !strings.HasSuffix(w.tells(), failure) || !w.past.valid() {
		t.Errorf("after many restarts: %s", w.tells())
	}
}

// A follower keeps its leader until the election, which takes a moment. So it never observes a time without a leader.
func TestASlowFailoverOfTheLeader(t *testing.T) {
	for silence, want := range map[time.Duration]string{
		30 * time.Second: "", // a planned transfer, just before a heartbeat
		65 * time.Second: "00:00 The cluster had no leader for up to 1m10s.",
	} {
		w := new(witness)
		observe := func(term uint64, contact time.Duration) {
			s := status("", 0, 0)
			s.Node.Term = term
			s.Cluster.LeaderContactMS = new(contact.Milliseconds())
			w.Observe(Observation{Now: Clock(w.uptime), Pace: pace.Pace(30 * time.Second), Status: s})
			w.pass(5 * time.Second)
		}
		for contact := time.Duration(0); contact <= silence; contact += 5 * time.Second {
			observe(1, contact)
		}
		observe(2, 0)
		observe(2, 5*time.Second)
		rebooted := &witness{Chronicle: Chronicle{Resumed: true}, date: w.date}
		if got, copied := w.tells(), rebooted.runs(5*time.Second).asks(w.runs(5*time.Second)).tells(); got != want || copied != want {
			t.Errorf("after a silence of %v: %q, and on another device %q", silence, got, copied)
		}
	}
}

func TestServicesShareAnOutage(t *testing.T) {
	p := Past{Cluster: "c", Now: 99 * second, Down: map[string][]Span{
		"blog": {{Kind: api.OutageNoHolder, From: second, Until: 11 * second}},
		"mail": {{Kind: api.OutageNoHolder, From: second, Until: 91 * second}},
		"wiki": {{Kind: api.OutageNoHolder, From: second, Until: 11*second + 200}},
	}}
	if got := p.Report(time.Now()).Outages; len(got) != 2 || got[0].Text != "blog, wiki: down for 10s." {
		t.Errorf("%+v", got)
	}
}

func TestCrashLoopKeepsToItself(t *testing.T) {
	p := Past{Cluster: "c", Now: 999 * second, Gaps: []Span{{Kind: api.OutageNoQuorum, From: 100 * second, Until: 132 * second}}, Down: map[string][]Span{
		"blog": {{Kind: api.OutageFailing, From: second, Until: 900 * second}},
		"mail": {{Kind: api.OutageNoHolder, From: second, Until: 11 * second}},
		"wiki": {{Kind: api.OutageNoHolder, From: 100 * second, Until: 145 * second}},
	}}
	if got := p.Report(time.Now()).Outages; len(got) != 3 || got[0].Text != "The cluster had no quorum for 32s. wiki: down for 45s." {
		t.Errorf("%+v", got)
	}
}

func TestEachAbsenceHasOneReturn(t *testing.T) {
	for silence, want := range map[raft.Time]int{5 * second: 2, 25 * second: 1} {
		var c Chronicle
		for i, away := range []raft.Time{5 * second, 0, silence, 0} {
			c.See(status("", 0, away), timeOf(10*i))
		}
		if len(c.past.Away["attic"]) != want || len(c.past.Events) != want {
			t.Errorf("want %d absences: %+v", want, c.past)
		}
	}
}

func TestLateReportDoesNotSplitAnOutage(t *testing.T) {
	spans := []Span{{Kind: api.OutageUnheard, From: second, Until: 11 * second, Token: 1}, {Kind: api.OutageStarting, From: 12 * second}}
	if got := loseHolder(spans, 2, 18*second); len(got) != 1 || !got[0].isDown() {
		t.Errorf("%+v", got)
	}
}

func TestALengthIsGivenOnlyIfAllOfItIsKnown(t *testing.T) {
	silent := Span{Kind: api.OutageUnheard, From: 10_000, Until: 47_000}
	p := Past{Cluster: "c", Now: 99_000, Gaps: []Span{{Kind: api.OutageNoQuorum, From: 10_000, Until: 47_000}}, Down: map[string][]Span{
		"cam":   {silent},
		"notes": {silent, {Kind: api.OutageStarting, From: 47_000, Until: 48_000}},
		"wiki":  {{Kind: api.OutageNoHolder, From: 10_000, Until: 50_000}},
	}}
	const want = "The cluster had no quorum for 37s. wiki: down for 40s. cam, notes: perhaps down, on a silent device."
	if got := p.Report(time.Now()).Outages; len(got) != 1 || got[0].Text != want {
		t.Errorf("%+v", got)
	}
}

func TestProgramThatDoesNotComeBackIsAnEvent(t *testing.T) {
	boiler := func(state string, permanent bool, standbys ...api.Standby) []service.Status {
		return []service.Status{{Permanent: permanent, Service: api.Service{Name: "boiler", State: state, Standbys: standbys}}}
	}
	for name, c := range map[string]struct {
		steps  [][]service.Status
		events int
	}{
		"after a power cut":    {[][]service.Status{boiler(api.ServiceUnknown, false), boiler(api.ServiceStopped, false), nil}, 1},
		"its wrapper has died": {[][]service.Status{boiler(api.ServiceRunning, true), boiler(api.ServiceRunning, false), nil}, 1},
		"a standby takes over": {[][]service.Status{boiler(api.ServiceUnknown, false), boiler(api.ServiceStopped, false, api.Standby{Ready: true})}, 0},
		"a job ends":           {[][]service.Status{boiler(api.ServiceRunning, false), nil}, 0},
	} {
		var chronicle Chronicle
		for _, services := range c.steps {
			chronicle.Observe(Observation{Now: second, Status: status("", 0, 0), Services: services, AllTold: true})
		}
		if events := chronicle.Past(second).Events; len(events) != c.events {
			t.Errorf("%s: %+v", name, events)
		}
	}
}

func TestOutageOfAnAbandonedProgramLasts(t *testing.T) {
	var chronicle Chronicle
	lost := status("", 0, 0)
	lost.Locks = []api.Lock{{Name: "boiler", State: api.LockFree, LostBy: "attic"}}
	for i, state := range []string{api.ServiceRunning, api.ServiceUnknown, api.ServiceStopped} {
		boiler := service.Status{Service: api.Service{Name: "boiler", State: state}}
		chronicle.Observe(Observation{Now: raft.Time(i+1) * 5 * second, Status: lost, Services: []service.Status{boiler}, AllTold: true})
	}
	if spans := chronicle.Past(20 * second).Down["boiler"]; lasting(spans) == nil {
		t.Errorf("%+v", spans)
	}
}
