package systemd

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestJobOfTwoServicesOnTwoDevicesIsAFinding(t *testing.T) {
	root := failover.Root(t.TempDir())
	holder := profile.Holder{Profile: profile.Profile{Jobs: []string{"a.service"}}}
	for want, path := range []string{failover.JobDropIn("a.service", "broker"), fence.GateOf("broker").OpenFile()} {
		if err := WriteFile(root.Path(path), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		d := Dependent{Name: "a.service", Needs: true, Job: true, Enabled: true, heldHere: otherHeld(root, "a.service", "db")}
		if got := Stranded([]Dependent{d}, Place{Service: "db"}, holder); len(got) != want {
			t.Errorf("with %s: %v", path, got)
		}
	}
}

func TestPreferredDeviceIsAdvisedToMove(t *testing.T) {
	got := Dependent{}.cures(PlaceOf(service.Spec{Name: "db", Prefer: "kitchen"}, "1", "kitchen"))
	if !strings.Contains(got, "service move db kitchen") {
		t.Error(got)
	}
}

func TestWhichDependentsAreStranded(t *testing.T) {
	nightly := dependentFacts{triggers: []string{"a.timer"}, triggered: true}
	for name, c := range map[string]struct {
		facts                   dependentFacts
		holderHas               []string
		wants, guarded, warning bool
	}{
		"an enabled client":            {facts: dependentFacts{installed: true}, warning: true},
		"a disabled client":            {},
		"a client that a timer delays": {facts: dependentFacts{triggers: nightly.triggers, triggered: true, stays: true}, warning: true},
		"unbound-resolvconf":           {facts: dependentFacts{installed: true, comesAlong: true, oneshot: true, stays: true, runs: true}},
		"a standby of another service": {facts: dependentFacts{supervised: true, installed: true, stays: true}},
		"a job for cron":               {facts: dependentFacts{oneshot: true}, holderHas: []string{}, guarded: true},
		"a job that the holder lacks":  {facts: nightly, holderHas: []string{}, guarded: true, warning: true},
		"a job that the holder has":    {facts: nightly, holderHas: []string{"a.service"}, guarded: true},
		"a holder of release 0.5":      {facts: nightly, guarded: true},
		"a job that only wants it":     {facts: nightly, holderHas: []string{"a.service"}, wants: true, warning: true},
		"a job that asks by itself":    {facts: dependentFacts{oneshot: true, triggered: true, asks: true}, holderHas: []string{"a.service"}, wants: true},
	} {
		d := Dependent{Name: "a.service", Needs: !c.wants, Job: c.facts.isJob(), Enabled: c.facts.enabled(), asks: c.facts.asks}
		warnings := Stranded([]Dependent{d}, Place{Service: "db", Device: "kitchen"}, profile.Holder{Profile: profile.Profile{Jobs: c.holderHas}})
		if d.Guarded() != c.guarded || (len(warnings) > 0) != c.warning {
			t.Errorf("%s: %+v, %v", name, d, warnings)
		}
	}
}
