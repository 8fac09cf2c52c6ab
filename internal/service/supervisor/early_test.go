package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
)

func TestFateOfContainersOutsideOfARun(t *testing.T) {
	created := compose.HandMade{State: "created"}
	running := compose.HandMade{State: "running", PID: 7}
	for what, c := range map[string]struct {
		outsideRun
		want fate
	}{
		"up -d on a standby":       {outsideRun{made: []compose.HandMade{running}}, replaced},
		"nothing on the holder":    {outsideRun{ours: true}, untouched},
		"up -d after service stop": {outsideRun{made: []compose.HandMade{created, running}, ours: true, stopped: true}, continued},
		"a start that has failed":  {outsideRun{made: []compose.HandMade{{State: "exited"}}, ours: true, stopped: true}, continued},
		"create after a stop":      {outsideRun{made: []compose.HandMade{created}, ours: true, stopped: true}, untouched},
		"create between two runs":  {outsideRun{made: []compose.HandMade{created}, ours: true}, continued},
		"no run comes":             {outsideRun{made: []compose.HandMade{running}, ours: true, waited: earlyFor}, replaced},
	} {
		if got := c.fate(); got != c.want {
			t.Errorf("%s: %d, want %d", what, got, c.want)
		}
	}
}

func TestWhoseTurnItIsAfterAStartByHand(t *testing.T) {
	order := func(holder string) *api.ServiceOrder {
		return &api.ServiceOrder{Spec: &service.Spec{}, Device: "kitchen", Holder: holder, Token: 7}
	}
	for what, c := range map[string]struct {
		facts
		ranLast bool
		want    error
	}{
		"the last holder":                  {facts: facts{order: order("")}, ranLast: true},
		"a standby":                        {facts: facts{order: order("")}, want: errStandby},
		"the last holder has booted alone": {ranLast: true},
		"a standby has booted alone":       {want: errUnheard},
		"it has the lock again, or still":  {facts: facts{order: order("kitchen")}, ranLast: true},
		"the quorum has gone on without":   {facts: facts{order: order("attic")}, ranLast: true, want: errStandby},
		"in the middle of a takeover":      {facts: facts{order: order("kitchen")}, want: errStandby},
	} {
		if got := c.outOfTurn(c.ranLast); !errors.Is(got, c.want) {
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

// The thaw is the only event that a guard gets from a run whose containers are all annexed.
func TestLeaseIsWrittenBeforeTheThaw(t *testing.T) {
	w := newRig(t).workload
	unwritable := filepath.Join(string(w.slice), "cgroup.freeze")
	if err := errors.Join(os.Remove(unwritable), os.Mkdir(unwritable, 0o755)); err != nil {
		t.Fatal(err)
	}
	until := held.Now() + 60_000
	r, _, _ := w.newRun(until)
	if err := r.open(7); err == nil || w.gate.Deadline() != until || w.gate.Passable() {
		t.Errorf("at the thaw, the lease ends at %d, and the gate is passable: %t (%v)", w.gate.Deadline(), w.gate.Passable(), err)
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
		s := &supervisor{workload: &workload{}}
		s.ranUnder.Store(7)
		s.followLock(api.ServiceOrder{Device: "kitchen", Holder: c.holder, Token: c.token})
		if got := s.ranLast(); got != c.ranLast {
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
	s := &supervisor{workload: &workload{}, data: struct{ replicated }{}}
	s.ranUnder.Store(7)
	s.followLock(api.ServiceOrder{Device: "kitchen", Holder: "attic", Token: 8})
	if !s.ranLast() {
		t.Error("the lock alone has ended its turn")
	}
}
