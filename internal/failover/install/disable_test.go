package install

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestRemovalFromAStandbyLeavesNoSecondCopy(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t)
	w.spec = &service.Spec{Name: "wiki", Units: []string{"wiki.service"}}
	w.holder = "attic"
	w.expect(w.add(Options{}), "")
	w.dependents = []systemd.Dependent{{Name: "dump.service", On: "wiki.service", Triggers: []string{"dump.timer"}, Job: true, Needs: true, Enabled: true}}

	gated := w.files()
	w.refuses = func(call string) bool { return call == "disable wiki.service" }
	if err := w.device.Remove(t.Context(), "wiki"); err == nil || w.files() != gated {
		t.Errorf("the gate of an enabled unit has gone: %v", err)
	}
	w.refuses = func(string) bool { return false }
	if err := w.device.Remove(t.Context(), "wiki"); err != nil {
		t.Fatal(err)
	}
	w.expect(strings.Join(w.calls, ", "), "disable dump.timer, stop dump.timer, disable wiki.service, stop edgeraft-service@wiki.service")
	w.expect(w.said, "sudo systemctl enable dump.timer wiki.service")
}

func TestOnlyDevice(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*api.Status)
		want   bool
	}{
		"the holder without a standby": {func(*api.Status) {}, true},
		"a standby":                    {func(s *api.Status) { s.Services[0].Device = "attic" }, false},
		"the holder with a standby":    {func(s *api.Status) { s.Services[0].Standbys = []api.Standby{{Device: "attic"}} }, false},
		"beside a device that is off":  {func(s *api.Status) { s.Members[0].State = api.MemberSilent }, false},
		"after --keep-running":         {func(s *api.Status) { s.Services = nil }, false},
	} {
		status := api.Status{
			Node: api.Node{ID: "here"}, Members: []api.Member{{ID: "attic", State: api.MemberAlive}},
			Services: []api.Service{{Name: "wiki", Device: "here", Spec: &service.Spec{}}},
		}
		if c.change(&status); onlyDevice(status, "wiki") != c.want {
			t.Errorf("%s counts as the only device: %t", name, !c.want)
		}
	}
}
