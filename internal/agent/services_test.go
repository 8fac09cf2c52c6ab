package agent

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

// withServices returns the status of a leader that holds the locks of the services x and y.
func withServices(x, y string) api.Status {
	s := api.Status{Node: api.Node{ID: "a"}, Cluster: api.Cluster{Name: "home", Leader: "a"}}
	for _, one := range []api.Service{{Name: "x", State: x}, {Name: "y", State: y}} {
		one.Device = "a"
		one.DeviceName = "attic"
		s.Services = append(s.Services, one)
		s.Locks = append(s.Locks, api.Lock{Name: one.Name, State: api.LockHeld, Owner: "a", OwnerName: "attic"})
	}
	return s
}

func TestServiceEvents(t *testing.T) {
	for want, change := range map[string]func(*api.Status){
		"":                                  func(s *api.Status) { s.Services[0].Token++ },
		"x: starting on attic (no standby)": func(s *api.Status) { s.Services[0].State = api.ServiceStarting },
		"x: running on attic, pinned (no standby)": func(s *api.Status) { s.Services[0].Pinned = true },
		"y: stopped (no standby)":                  func(s *api.Status) { s.Services = s.Services[:1] },
		"x: running on attic (ready: shed; barn is not ready: no image)": func(s *api.Status) {
			s.Services[0].Standbys = []api.Standby{{DeviceName: "barn", Reason: "no image"}, {DeviceName: "shed", Ready: true}}
		},
	} {
		after := withServices("running", "running")
		change(&after)
		got := ""
		for _, e := range eventsOf(withServices("running", "running"), after) {
			got += e.Text
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
