package supervisor

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOnlySomeOptionsRestartTheService(t *testing.T) {
	for what, c := range map[string]struct {
		spec     service.Spec
		restarts bool
	}{
		"--max-loss": {service.Spec{MaxLossMS: 120_000}, false},
		"--ttl":      {service.Spec{TTLMS: 20_000}, true},
	} {
		before := facts{order: &api.ServiceOrder{Spec: &service.Spec{}}}
		after := facts{order: &api.ServiceOrder{Spec: &c.spec}}
		if restarts := after.plan() != before.plan(); restarts != c.restarts {
			t.Errorf("%s restarts the service: %t", what, restarts)
		}
	}
}

func TestPlan(t *testing.T) {
	for what, c := range map[string]struct {
		change          func(*facts)
		standby, holder bool // whether it competes
		reason          string
	}{
		"ready":                {func(*facts) {}, true, true, ""},
		"another TTL":          {func(f *facts) { f.order.Spec.TTLMS = 20_000 }, true, true, ""},
		"stopped":              {func(f *facts) { f.order.Spec.Stopped = true }, false, false, ""},
		"deleted":              {func(f *facts) { f.order.Spec = nil }, false, false, "no such service"},
		"drained":              {func(f *facts) { f.order.Drained = true }, false, false, "drained"},
		"the quorum ends":      {func(f *facts) { f.order.Shutdown = true }, false, false, "shut down"},
		"pinned in a shutdown": {func(f *facts) { f.pinned, f.order.Shutdown = f.order.Spec, true }, true, true, ""},
		"another unit":         {func(f *facts) { f.order.Spec.Units = []string{"ssh.service"} }, false, true, "(units)"},
		"another check":        {func(f *facts) { f.order.Spec.Check = "rm -r /srv" }, false, true, "(check)"},
		"a missing image":      {func(f *facts) { f.problem = errors.New("no image") }, false, true, "no image"},
		"no cluster":           {func(f *facts) { f.order = nil }, false, false, "waits for the cluster"},
		"pinned, and alone":    {func(f *facts) { f.pinned, f.order = f.order.Spec, nil }, true, true, ""},
		"reserved for another": {func(f *facts) { f.order.Spec.ReservedFor = "kitchen" }, false, false, "service start wiki"},
		"a pin not stored":     {func(f *facts) { f.order.Pin = 9 }, false, true, "gives up a pin"},
	} {
		spec := service.Spec{Name: "wiki", Units: []string{"wiki.service"}}
		f := facts{accepted: spec, order: &api.ServiceOrder{Spec: &spec}}
		c.change(&f)
		if p := f.plan(); p.compete != c.standby || !strings.Contains(p.notReady, c.reason) {
			t.Errorf("%s, on a standby: %+v", what, p)
		}
		f.holds = true
		if p := f.plan(); p.compete != c.holder {
			t.Errorf("%s, on the holder: %+v", what, p)
		}
	}
}

func TestOnlyADrainWaitsForAStandby(t *testing.T) {
	for what, c := range map[string]struct {
		order api.ServiceOrder
		waits bool
	}{
		"drained":               {api.ServiceOrder{Spec: &service.Spec{}, Drained: true}, true},
		"stopped":               {api.ServiceOrder{Spec: &service.Spec{Stopped: true}}, false},
		"drained and stopped":   {api.ServiceOrder{Spec: &service.Spec{Stopped: true}, Drained: true}, false},
		"drained in a shutdown": {api.ServiceOrder{Spec: &service.Spec{}, Drained: true, Shutdown: true}, false},
		"drained and deleted":   {api.ServiceOrder{Drained: true}, false},
	} {
		if waits := (facts{order: &c.order, holds: true}).handsOver(); waits != c.waits {
			t.Errorf("%s: %t", what, waits)
		}
	}
}
