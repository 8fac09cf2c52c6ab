package fence

import (
	"os"
	"runtime"
	"strconv"
	"testing"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// freezable returns plain folders that stand for a gate, and for a slice with processes.
func freezable(t *testing.T) (Gate, Slice) {
	gate := Gate(t.TempDir())
	slice := Slice(t.TempDir())
	for name, text := range map[string]string{"cgroup.events": "populated 1", "cgroup.kill": "", "cgroup.freeze": "0"} {
		must(t, replace(slice.file(name), text))
	}
	must(t, gate.Open(7, held.Now()+hour))
	must(t, gate.SetFreezing(true))
	must(t, gate.KeepSurvivor([]byte("record")))
	return gate, slice
}

func TestGuardFreezesInPlaceOfTheKill(t *testing.T) {
	expire := func(g Gate) error { return g.Extend(held.Now()) }
	for what, c := range map[string]struct {
		changes        []func(Gate) error
		frozen, killed bool
	}{
		"with a lease":     {},
		"after the lease":  {changes: []func(Gate) error{expire}, frozen: true},
		"without --freeze": {changes: []func(Gate) error{expire, func(g Gate) error { return g.SetFreezing(false) }}, killed: true},
		"after the kill":   {changes: []func(Gate) error{Gate.Revoke}, killed: true},
	} {
		gate, slice := freezable(t)
		for _, change := range c.changes {
			must(t, change(gate))
		}
		enforce(gate, slice)
		if kill, _ := os.ReadFile(slice.file("cgroup.kill")); slice.Frozen() != c.frozen || (len(kill) > 0) != c.killed {
			t.Errorf("%s: frozen is %t, and cgroup.kill has %q", what, slice.Frozen(), kill)
		}
	}
}

func TestPauseHasALimit(t *testing.T) {
	gate, _ := freezable(t)
	if end := gate.Deadline() + lease.MaxPause; !gate.freezesAt(end-1) || gate.freezesAt(end) {
		t.Error("the guard does not kill at the end of the longest pause")
	}
}

func TestRunIsFrozenIfItsLeaseEndsDuringTheWaitForAGuard(t *testing.T) {
	testenv.Slow(t)
	gate, slice := freezable(t)
	must(t, gate.Extend(held.Now()+signTime/2))
	if HandToGuard(gate, slice) || !slice.Frozen() {
		t.Error("a run without a guard is not fenced")
	}
}

func TestRunIsOnlyEntrustedToALivingGuard(t *testing.T) {
	testenv.Slow(t)
	gate, slice := freezable(t)
	must(t, replace(gate.orphanFile(), strconv.FormatUint(uint64(held.Now()-1), 10)))
	if HandToGuard(gate, slice) {
		t.Error("an old sign of life counts")
	}
	relieved := make(chan bool)
	go func() { relieved <- guardOrphan(gate, slice, gate.Deadline()) }()
	for !HandToGuard(gate, slice) { // a busy machine may miss the time for the sign
	}
	must(t, replace(gate.guardFile(), "1"))
	if !<-relieved || slice.Frozen() {
		t.Error("the guard has not left the run to the next one")
	}
	must(t, gate.Close())
	must(t, remove(gate.guardFile()))
	if HandToGuard(gate, slice) || guardOrphan(gate, slice, gate.Deadline()) {
		t.Error("a run that is being stopped outlasts its supervisor")
	}
}

func TestGuardWaitsWhileANewSupervisorLives(t *testing.T) {
	gate, slice := freezable(t)
	end := held.Now()
	must(t, gate.Extend(end))
	dead, err := gate.Supervise()
	must(t, err)
	must(t, dead.Close())
	if guardOrphan(gate, slice, end) {
		t.Fatal("the guard keeps a run whose new supervisor has ended")
	}
	must(t, slice.Freeze(false))
	living, err := gate.Supervise()
	must(t, err)
	defer living.Close()
	relieved := make(chan bool, 1)
	go func() { relieved <- guardOrphan(gate, slice, end) }()
	for !slice.Frozen() && len(relieved) == 0 {
		runtime.Gosched()
	}
	must(t, replace(gate.guardFile(), "1"))
	if !<-relieved {
		t.Error("the guard gives up a run that a supervisor is adopting")
	}
}
