package lock

import "testing"

// The owner may have renewed its lock with another leader between two terms of this one.
func TestLessorCountsAnewInEachTerm(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	lessor := NewLessor(&l.app.State, cellar)
	lessor.Revoke(l.last.Term, 0, 0)
	lessor.Revoke(0, 0, 1)
	l.last.Term += 2
	l.acquire(0, "pump", cellar) // The Lessor waits for an entry of its term.
	const ledBefore = 10 * ttl
	for now := ledBefore; now <= ledBefore+ttl; now += ttl / 10 {
		if lessor.Revoke(l.last.Term, ledBefore, now) != nil {
			t.Fatalf("the lock is revoked %d ms after the other leader may have renewed it", now-ledBefore)
		}
	}
	if lessor.Revoke(l.last.Term, ledBefore, ledBefore+ttl+1) == nil {
		t.Error("a silent device keeps its lock")
	}
}
