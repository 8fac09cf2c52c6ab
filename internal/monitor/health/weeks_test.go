package health

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// outage is a time in which a device is silent.
type outage struct {
	from, until time.Duration
	said        bool // the device announced its stop
}

// weeks returns the outages of five devices. Each day has one upgrade, one reboot, one restart
// after a power cut, and ten short packet losses. Each outage affects one random device.
func weeks(days int, random *rand.Rand) [][]outage {
	out := make([][]outage, 5)
	day := 24 * time.Hour
	for d := range days {
		add := func(at, least, most time.Duration, said bool) {
			i := random.Intn(len(out))
			from := time.Duration(d)*day + at + time.Duration(random.Int63n(int64(time.Hour)))
			out[i] = append(out[i], outage{from, from + least + time.Duration(random.Int63n(int64(most-least))), said})
		}
		add(3*time.Hour, 5*time.Second, 20*time.Second, true)    // an upgrade
		add(5*time.Hour, 30*time.Second, 4*time.Minute, true)    // a reboot, sometimes with a check of the file system
		add(7*time.Hour, 20*time.Second, 110*time.Second, false) // a power cut
		for n := range 10 {
			add(time.Duration(9+n)*time.Hour, time.Second, 20*time.Second, false) // packet loss on a radio link
		}
	}
	return out
}

// moments returns every minute until the end, and every second of an outage.
func moments(outages [][]outage, end time.Duration) []time.Duration {
	var all []time.Duration
	for now := time.Minute; now < end; now += time.Minute {
		all = append(all, now)
	}
	for _, o := range slices.Concat(outages...) {
		for now := o.from.Truncate(time.Second); now < min(o.until+10*time.Second, end); now += time.Second {
			all = append(all, now)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// During weeks of upgrades, reboots, power cuts and short packet losses, no finding asks for a
// person. At the end one device loses its power. After exactly two minutes a finding asks for a
// person.
func TestWeeksWithoutAWrongAlarm(t *testing.T) {
	testenv.Slow(t)
	const days = 28
	random := rand.New(rand.NewSource(1))
	outages := weeks(days, random)
	pulled := days * 24 * time.Hour
	outages[3] = append(outages[3], outage{pulled, pulled + time.Hour, false})
	before := make([]Absence, 5)
	levels := map[string]int{}
	leads := time.Duration(0) // the start of the present leader's term; the leader changes every night
	var waits, asks time.Duration
	for _, now := range moments(outages, pulled+3*time.Minute) {
		if now%(24*time.Hour) == 0 {
			leads = now
		}
		f := facts()
		f.Now = noon.Add(now)
		f.Status.Members = nil
		for i := range outages {
			c := Contact{Listening: now - leads, Before: before[i]}
			for _, o := range outages[i] {
				if o.from <= now {
					c.Left, c.Said = now-o.from, o.said
				}
				if o.from <= now && now < o.until {
					c.Heard = now - o.from
				}
			}
			id := fmt.Sprintf("%d000000000000000", i)
			a := c.Absence(id, f.Now, 10*time.Minute)
			if before[i] = a; a.State == api.MemberAlive {
				before[i] = Absence{}
			}
			f.Status.Members = append(f.Status.Members, api.Member{ID: id, Name: fmt.Sprint("device-", i), Role: "voter", Leader: i == 0, State: a.State, Since: since(0)})
		}
		meshed(f)
		_, answer := Judge(f)
		levels[answer.Level]++
		switch {
		case answer.NeedsPerson() && now < pulled+MissingAfter:
			t.Fatalf("after %v: %+v", now, answer)
		case answer.NeedsPerson() && asks == 0:
			asks = now - pulled
		case answer.Level == api.LevelWait && now >= pulled && waits == 0:
			waits = now - pulled
		}
	}
	t.Logf("%d days: seconds by level %v; a pulled plug is told after %v, and a person asked after %v", days, levels, waits, asks)
	if waits != SilentAfter || asks != MissingAfter || levels[api.LevelWait] == 0 {
		t.Errorf("a pulled plug is told after %v, and a person asked after %v", waits, asks)
	}
}

// The stages of an absence, including a change of the leader and of the leader's clock.
func TestAbsence(t *testing.T) {
	id, dead := "cccccccccccccccc", 10*time.Minute
	old := Absence{ID: id, State: api.MemberMissing, Since: noon.Add(-3 * time.Hour).Unix()}
	for name, c := range map[string]struct {
		contact Contact
		state   string
		since   time.Duration
	}{
		"heard":                         {Contact{Heard: time.Second, Listening: time.Hour}, api.MemberAlive, 0},
		"silent":                        {Contact{Heard: 3 * time.Second, Listening: time.Hour}, api.MemberSilent, 3 * time.Second},
		"missing":                       {Contact{Heard: 2 * time.Minute, Listening: time.Hour}, api.MemberMissing, 2 * time.Minute},
		"gone":                          {Contact{Heard: 10 * time.Minute, Listening: time.Hour}, api.MemberGone, 10 * time.Minute},
		"it says that it stops":         {Contact{Heard: time.Second, Listening: time.Hour, Said: true}, api.MemberRestarting, time.Second},
		"it is late after that":         {Contact{Heard: 5 * time.Minute, Left: 5 * time.Minute, Listening: time.Hour, Said: true}, api.MemberMissing, 5 * time.Minute},
		"it is back":                    {Contact{Heard: time.Second, Left: time.Minute, Listening: time.Hour, Said: true}, api.MemberAlive, 0},
		"a new leader has to wait":      {Contact{Heard: time.Minute, Listening: time.Second}, api.MemberAlive, 0},
		"a new leader knows the old":    {Contact{Heard: time.Minute, Listening: time.Second, Before: old}, api.MemberMissing, 3 * time.Hour},
		"a new leader, and it is back":  {Contact{Heard: time.Second, Listening: time.Minute, Before: old}, api.MemberAlive, 0},
		"a little later than reckoned":  {Contact{Heard: 3*time.Hour + 2*time.Second, Listening: 9 * time.Hour, Before: old}, api.MemberGone, 3 * time.Hour},
		"a new leader, it said goodbye": {Contact{Heard: time.Minute, Listening: time.Minute, Before: Absence{ID: id, State: api.MemberRestarting, Since: old.Since}}, api.MemberRestarting, 3 * time.Hour},
	} {
		a := c.contact.Absence(id, noon, dead)
		want := Absence{ID: id, State: c.state, Since: noon.Add(-c.since).Unix()}
		if c.state == api.MemberAlive {
			want.Since = 0
		}
		if a != want {
			t.Errorf("%s: %+v, want %+v", name, a, want)
		}
	}
	if a := (Contact{Heard: time.Hour, Listening: 2 * time.Hour}).Absence(id, noon, 0); a.State != api.MemberMissing {
		t.Errorf("without dead_after a member counts as gone: %+v", a)
	}
}
