package health

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// The traits of 7 devices with 4 locks leave a third of a notice for findings. Those of more devices
// give way to findings.
func TestTraitsFitANotice(t *testing.T) {
	var s Summary
	for i := range 30 {
		device := Traits{Device: fmt.Sprintf("%c%015d", 'a'+i%26, i), CardYears: RoundYears(float64(i) + .42)}
		for n := range 4 {
			if n != i {
				device.Waits = append(device.Waits, fmt.Sprintf("service-%d", n))
			}
		}
		if s.Traits = append(s.Traits, device); i != 6 {
			continue
		}
		text := s.Encode(raft.MaxNoticeLen)
		if len(text) > raft.MaxNoticeLen*2/3 {
			t.Errorf("%d bytes: %s", len(text), text)
		}
		for i, got := range Decode(text).Traits {
			want := s.Traits[i]
			if !got.Is(want.Device) || got.CardYears != want.CardYears || !reflect.DeepEqual(got.Waits, want.Waits) {
				t.Errorf("%+v, want %+v", got, want)
			}
		}
	}
	s.Reports = []Report{{Code: "disk_full", Text: "The disk of attic is full."}}
	if back := Decode(s.Encode(raft.MaxNoticeLen)); len(back.Reports) != 1 || len(back.Traits) < 8 {
		t.Errorf("%+v", back)
	}
}

func TestAddTraits(t *testing.T) {
	f := facts(member(1, api.MemberMissing, 0), locks(api.Lock{Name: "zigbee", Owner: "aaaaaaaaaaaaaaaa", State: api.LockHeld}))
	f.AddTraits([]Traits{{Device: "aaaaaa", Waits: []string{"zigbee"}}, {Device: "bbbbbb", Waits: []string{"zigbee"}}, {Device: "cccccc", CardYears: 9, Waits: []string{"boiler", "zigbee"}}})
	want := []api.Lock{
		{Name: "boiler", State: api.LockFree, Waiting: []string{"shed"}},
		{Name: "zigbee", Owner: "aaaaaaaaaaaaaaaa", State: api.LockHeld, Waiting: []string{"shed"}},
	}
	if !reflect.DeepEqual(f.Status.Locks, want) || !f.AllTold || f.Status.Members[2].CardYears != 9 {
		t.Errorf("%+v", f)
	}
	if f.AddTraits(nil); f.AllTold {
		t.Error("devices that are alive have told nothing, and count as if they had")
	}
}

// A member cannot send a number that the status could not show.
func TestTraitsOfALiar(t *testing.T) {
	f := facts()
	f.AddTraits([]Traits{{Device: "aaaaaa", CardYears: -1}, {Device: "bbbbbb", CardYears: 1e300}})
	if m := f.Status.Members; m[0].CardYears != 0 || m[1].CardYears != mostCardYears {
		t.Errorf("%v and %v years", m[0].CardYears, m[1].CardYears)
	}
}

func TestWantedElsewhere(t *testing.T) {
	f := Facts{
		Status: api.Status{Cluster: api.Cluster{Leader: "a"}, Members: []api.Member{
			{ID: "a", State: api.MemberAlive, Self: true}, {ID: "b", State: api.MemberAlive}, {ID: "c"},
		}},
		Traits: []Traits{{Device: "a", Waits: []string{"own"}}, {Device: "b", Waits: []string{"pump"}}, {Device: "c", Waits: []string{"dead"}}},
	}
	if got := f.WantedElsewhere(); !reflect.DeepEqual(got, map[string]bool{"pump": true}) {
		t.Errorf("%v", got)
	}
	f.Status.Node.Behind = true
	if got := f.WantedElsewhere(); got != nil {
		t.Errorf("a device that lags knows %v", got)
	}
}

func TestAMemberIsShownWithTheAddressThatItReports(t *testing.T) {
	f := facts(func(f *Facts) { f.Status.Members[1].Address = "[fe80::1%eth0]:7521" })
	f.AddTraits(Decode(Summary{Traits: []Traits{{Device: "bbbbbb", IP: "10.0.0.2"}, {Device: "cccccc", IP: "\x1b[2J"}}}.Encode(1000)).Traits)
	if m := f.Status.Members; AddressOf(m[1]) != "10.0.0.2" || AddressOf(m[2]) != "" {
		t.Errorf("%+v", m)
	}
}
