package supervisor

import (
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOnlyTheLastHolderMayRunAlone(t *testing.T) {
	spec := &service.Spec{Name: "wiki"}
	held := api.ServiceOrder{Spec: spec, Holder: "kitchen", Token: 7}
	free := api.ServiceOrder{Spec: spec}
	elsewhere := api.ServiceOrder{Spec: spec, Holder: "attic", Token: 9}
	for name, c := range map[string]struct {
		orders []api.ServiceOrder
		known  api.Lock // to the agent
		may    bool
	}{
		"the holder":                   {orders: []api.ServiceOrder{held}, may: true},
		"the holder before a shutdown": {orders: []api.ServiceOrder{held, free}, may: true},
		"the holder after a failback":  {orders: []api.ServiceOrder{held, elsewhere, held}, may: true},
		"a standby":                    {orders: []api.ServiceOrder{elsewhere, free}},
		"a former holder":              {orders: []api.ServiceOrder{held, elsewhere, free}},
		"a drained holder":             {orders: []api.ServiceOrder{held, {Spec: spec, Drained: true}}},
		"of a stopped service":         {orders: []api.ServiceOrder{held, {Spec: &service.Spec{Stopped: true}}}},
		"of a service that is started": {orders: []api.ServiceOrder{held, {Spec: &service.Spec{Stopped: true}}, free}},
		"an undrained holder":          {orders: []api.ServiceOrder{held, {Spec: spec, Holder: "kitchen", Token: 7, Drained: true}, held}, may: true},
		"of a deleted service":         {orders: []api.ServiceOrder{held, {}}},
		"whose agent knows a later":    {orders: []api.ServiceOrder{held}, known: api.Lock{Name: "wiki", Owner: "attic", Token: 9}},
		"whose agent knows an earlier": {orders: []api.ServiceOrder{held}, known: api.Lock{Name: "wiki", Owner: "attic", Token: 5}, may: true},
	} {
		var last *lastHold
		for _, order := range c.orders {
			order.Device = "kitchen"
			last = last.after(order)
		}
		if err := refuseAlone(last, []api.Lock{c.known}); (err == nil) != c.may {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLastHolderStaysThatAfterAStopAndARestart(t *testing.T) {
	stopped := api.ServiceOrder{Spec: &service.Spec{Stopped: true}}
	held := api.ServiceOrder{Spec: &service.Spec{}, Holder: "kitchen", Token: 7}
	elsewhere := api.ServiceOrder{Spec: &service.Spec{}, Holder: "attic", Token: 9}
	for name, c := range map[string]struct {
		orders []api.ServiceOrder
		want   bool
	}{
		"the holder":      {[]api.ServiceOrder{elsewhere, held, stopped}, true},
		"a former holder": {[]api.ServiceOrder{held, stopped, elsewhere, stopped}, false},
		"a new standby":   {[]api.ServiceOrder{stopped}, false},
	} {
		path := filepath.Join(t.TempDir(), "last.json")
		var before, next supervisor
		before.last.load(path)
		for _, order := range c.orders {
			order.Device = "kitchen"
			if err := before.last.change(func(h *lastHold) *lastHold { return h.after(order) }); err != nil {
				t.Fatal(err)
			}
		}
		next.last.load(path)
		if got := next.heldLast(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
