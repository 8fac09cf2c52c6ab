package lock

import (
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

func TestDataRestrictsTheLock(t *testing.T) {
	l := newLog(t)
	held := func() Held { return Held{"ha", l.app.Lock("ha").Token} }
	change := func(h Held, by raft.NodeID, id string, current ...raft.NodeID) Outcome {
		command, err := ChangeData(h, by, Data{ID: id, Current: current, Revision: l.app.Data("ha").Revision})
		return l.apply(0, command, err)
	}
	acquire := func(by raft.NodeID, id string) Outcome {
		command, err := AcquireData("ha", by, ttl, id, Start{})
		return l.apply(0, command, err)
	}
	person := Held{Name: "ha"}
	l.want(acquire(attic, ""), Done, "the founder")
	first := held()
	l.want(change(first, attic, "x", attic, cellar), Done, "the founding")
	l.want(change(person, garage, "x", garage), NotHeld, "a device that makes itself current")
	l.want(change(first, attic, "y", attic), NotHeld, "a holder with another ID")
	l.want(l.release(0, 0, first), Done, "the release")
	if err := l.app.Restore(l.app.Snapshot()); err != nil {
		t.Fatal(err)
	}
	l.want(l.acquire(0, "ha", cellar), NotFree, "a wrapper without data")
	l.want(acquire(cellar, "y"), NotFree, "a wrong ID")
	l.want(acquire(garage, "x"), NotFree, "a device outside of the set")
	l.want(acquire(cellar, "x"), Done, "a current device")
	l.want(change(first, attic, "x", attic), NotHeld, "the old holder")

	command, err := Pin(held(), cellar, Start{})
	l.want(l.apply(0, command, err), Done, "the pin")
	l.want(change(held(), cellar, "x", attic, cellar), NotFree, "a standby of a pinned lock")
	l.want(change(person, attic, "z", attic), NotFree, "a choice against a pin")
	command, err = encode(record{Kind: kindEvict, Name: "ha", Device: attic, Token: l.app.Lock("ha").Pin})
	l.want(l.apply(0, command, err), Done, "the forced unpin")
	l.want(acquire(attic, "x"), NotFree, "a standby from before the pin")
	l.want(change(person, attic, "z", attic), Done, "a choice")
	l.want(acquire(cellar, "x"), NotFree, "the copy that was not chosen")
	l.want(change(person, garage, ""), Done, "forget")
	l.want(l.acquire(0, "ha", garage), Done, "a lock without data")
}
