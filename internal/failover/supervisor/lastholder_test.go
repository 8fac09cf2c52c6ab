package supervisor

import (
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestWhoseTurnItIsAfterAStartByHand(t *testing.T) {
	order := func(holder string) *api.ServiceOrder {
		return &api.ServiceOrder{Spec: &service.Spec{}, Device: "kitchen", Holder: holder, Token: 7}
	}
	for what, c := range map[string]struct {
		facts
		want error
	}{
		"the lock is free":                {facts: facts{order: order("")}},
		"it has booted alone":             {},
		"it has the lock again, or still": {facts: facts{order: order("kitchen")}},
		"the quorum has gone on without":  {facts: facts{order: order("attic")}, want: reconcile.ErrStandby},
	} {
		if got := c.outOfTurn(); !errors.Is(got, c.want) {
			t.Errorf("%s: %v", what, got)
		}
	}
}

func TestDeviceThatWasOffDuringARunIsSuperseded(t *testing.T) {
	for what, c := range map[string]struct {
		api.DataSet
		want bool
	}{
		"it holds the service":   {api.DataSet{ID: "x", Holder: "kitchen"}, false},
		"another device does":    {api.DataSet{ID: "x", Holder: "attic", Current: []string{"attic", "kitchen"}}, true},
		"it has missed no run":   {api.DataSet{ID: "x", Current: []string{"attic", "kitchen"}}, false},
		"it has missed one":      {api.DataSet{ID: "x", Current: []string{"attic"}}, true},
		"a service without data": {api.DataSet{}, false},
	} {
		c.Device = "kitchen"
		if got := superseded(c.DataSet); got != c.want {
			t.Errorf("%s: %t", what, got)
		}
	}
}

func TestOnlyALaterHolderEndsTheTurnOfADevice(t *testing.T) {
	for what, c := range map[string]struct {
		holder  string
		token   uint64
		ranLast bool
	}{
		"the lock is free":            {ranLast: true},
		"it has the lock again":       {holder: "kitchen", token: 8, ranLast: true},
		"late news of an earlier one": {holder: "attic", token: 6, ranLast: true},
		"another device has taken it": {holder: "attic", token: 8},
	} {
		s := &supervisor{workload: &workload{reconciler: newReconciler()}}
		s.followLock(api.ServiceOrder{Device: "kitchen", Holder: c.holder, Token: c.token})
		if got := keepsTurn(s); got != c.ranLast {
			t.Errorf("%s: %t", what, got)
		}
	}
}

func TestStandbyThatGivesTheLockBackHasNotTakenOver(t *testing.T) {
	for what, c := range map[string]struct {
		api.DataSet
		want bool
	}{
		"the lock is free":       {api.DataSet{ID: "a", Revision: 9}, false},
		"it has the lock again":  {api.DataSet{ID: "a", Revision: 9, Holder: "kitchen", Token: 8}, false},
		"a standby has the lock": {api.DataSet{ID: "a", Revision: 7, Holder: "attic", Token: 8}, false},
		"and writes the set":     {api.DataSet{ID: "a", Revision: 9, Holder: "attic", Token: 8}, true},
		"the copying has ended":  {api.DataSet{Holder: "attic", Token: 8}, true},
	} {
		c.Device = "kitchen"
		if got := claimedByOther(c.DataSet); got != c.want {
			t.Errorf("%s: %t", what, got)
		}
	}
	s := &supervisor{workload: &workload{reconciler: newReconciler()}, data: struct{ replicated }{}}
	s.followLock(api.ServiceOrder{Device: "kitchen", Holder: "attic", Token: 8})
	if !keepsTurn(s) {
		t.Error("the lock alone has ended its turn")
	}
}

// keepsTurn is for a device that has last run the service under the token 7.
func keepsTurn(s *supervisor) bool {
	return reconcile.Decide(reconcile.Facts{Successor: s.successor.Load()}, reconcile.Memory{HolderToken: 7}).Memory.HolderToken != 0
}
