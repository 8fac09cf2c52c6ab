package lock

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// applyEnveloped applies a command of a Lessor.
func (l *log) applyEnveloped(command []byte) Outcome {
	l.t.Helper()
	d, ok := envelope.Describe(command)
	if !ok {
		l.t.Fatalf("%x is not in an envelope", command)
	}
	return l.apply(0, d.Data, nil)
}

func TestLessor(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	l.acquire(0, "zigbee", attic)
	l.acquire(0, "pump", cellar)
	lessor, now := NewLessor(&l.app.State, cellar), raft.Time(1_000_000)
	began := now
	// pass advances the time and calls Revoke as a leader does. It returns the first command.
	pass := func(d raft.Time) []byte {
		for end := now + d; now < end; {
			now += min(500, end-now)
			if c := lessor.Revoke(l.last.Term, began, now); c != nil {
				return c
			}
		}
		return nil
	}
	if lessor.Revoke(l.last.Term+1, began, now) != nil || lessor.Revoke(l.last.Term, began, now) != nil {
		t.Fatal("a new leader takes locks away at once")
	}
	if pass(ttl) != nil {
		t.Fatal("locks are taken away within a TTL of the beginning of the term")
	}
	lessor.AcceptRead(attic, now)
	if pass(ttl) != nil {
		t.Fatal("locks are taken away within a TTL of a read")
	}
	lessor.AcceptRead(attic, now)
	now += 100 * ttl // this process was stopped, and reads may wait in its socket
	if lessor.Revoke(l.last.Term, began, now) != nil {
		t.Fatal("locks are taken away after a pause of the leader")
	}
	command := pass(2 * ttl)
	if command == nil || lessor.AcceptRead(attic, now) {
		t.Fatal("a silent device keeps its locks, or its reads are accepted while they are taken away")
	}
	lessor.Revoked(l.last.Term, raft.ErrOutcomeUnknown)
	if lessor.AcceptRead(attic, now) {
		t.Fatal("reads are accepted while the release may still take effect")
	}
	l.want(l.applyEnveloped(command), Done, "the release")
	lessor.Revoked(l.last.Term, nil)
	if !lessor.AcceptRead(attic, now) {
		t.Error("reads are refused after the release")
	}
	if got := l.app.Lock("boiler").Owner + l.app.Lock("zigbee").Owner; got != "" {
		t.Errorf("one command did not free both locks: %s", got)
	}
	if l.app.Lock("pump").Owner != cellar {
		t.Error("the leader took its own lock away")
	}
}

// The outcome of an old command may arrive when this device leads again and revokes the lock anew.
func TestLessorIgnoresOldOutcome(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	lessor, now, old := NewLessor(&l.app.State, cellar), raft.Time(0), l.last.Term
	revoke := func() {
		for lessor.Revoke(l.last.Term, 0, now) == nil {
			now += 500
		}
	}
	revoke()
	lessor.Revoke(0, 0, now) // another device leads
	l.last.Term += 2
	l.acquire(0, "pump", cellar) // the first entry of the new term
	revoke()
	lessor.Revoked(old, nil)
	if lessor.AcceptRead(attic, now) {
		t.Error("a read of the owner is accepted while its lock is revoked")
	}
}

// A new leader has not applied all entries yet. It accepts a read of an owner before it knows the
// owner's lock. The read still ends the owner's silence.
func TestLessorReadBeforeState(t *testing.T) {
	l := newLog(t)
	lessor := NewLessor(&l.app.State, cellar)
	const elected, read = 100_000, 101_000
	lessor.AcceptRead(attic, read)
	l.acquire(0, "boiler", attic) // the last entry of the earlier term
	for now := raft.Time(read); now <= read+ttl; now += ttl / 10 {
		if lessor.Revoke(l.last.Term, elected-ttl, now) != nil {
			t.Fatalf("the lock is taken away %d ms after a read", now-read)
		}
	}
	if lessor.Revoke(l.last.Term, elected-ttl, read+ttl+1) == nil {
		t.Error("a silent device keeps its lock")
	}
}

// The pauses of a busy leader do not add up, so a dead owner loses its lock.
func TestLessorWithPauses(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	lessor, now := NewLessor(&l.app.State, cellar), raft.Time(0)
	for range 6 {
		if lessor.Revoke(l.last.Term, 0, now) != nil {
			return
		}
		now += ttl / 2 // the leader does not run
	}
	t.Errorf("after %d ms a silent device keeps its lock", now)
}

func TestLessorRetriesLater(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	lessor := NewLessor(&l.app.State, cellar)
	now := raft.Time(0)
	for lessor.Revoke(1, 0, now) == nil {
		now += 500
	}
	lessor.Revoked(l.last.Term, raft.ErrDiskFull)
	if lessor.Revoke(1, 0, now) != nil {
		t.Error("after a refusal it tries again at once")
	}
	if lessor.Revoke(1, 0, now+retryAfter) == nil {
		t.Error("after a refusal it does not try again")
	}
}

func TestHolder(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	held := Held{"boiler", l.last.Index}
	h := NewHolder(&l.app.State, attic, Start{Boot: 1})
	if !h.Claim(held, 0) || !h.Holds(held) {
		t.Fatal("the owner does not hold its lock")
	}
	if h.Holds(Held{"boiler", held.Token - 1}) {
		t.Error("it holds the lock with an older token")
	}
	if NewHolder(&l.app.State, cellar, Start{Boot: 1}).Holds(held) {
		t.Error("another device holds it")
	}
	if got := h.Unclaimed(ttl); len(got) != 0 {
		t.Errorf("within a TTL of the last question it frees %v", got)
	}
	if got := h.Unclaimed(ttl + 1); len(got) != 1 {
		t.Errorf("after a TTL without a question it frees %v", got)
	}
	if h.Claim(held, ttl+1) || h.Holds(held) {
		t.Error("a lock whose release was proposed is held")
	}
	if restarted := NewHolder(&l.app.State, attic, Start{Boot: 1}); len(restarted.Unclaimed(5*ttl)) != 0 || len(restarted.Unclaimed(6*ttl)) != 0 {
		t.Error("an agent that has just started frees a lock")
	}
	if rebooted := NewHolder(&l.app.State, attic, Start{Boot: 2, Agent: 2}); len(rebooted.Unclaimed(0))+len(rebooted.Unclaimed(2*ttl)) != 0 {
		t.Error("a clone frees the lock of the original")
	}
	l.release(0, 0, held)
	if h.Holds(held) || h.Release(held, ttl) {
		t.Error("a free lock is held")
	}
}

func TestTenure(t *testing.T) {
	at := func(part raft.Time) raft.Time { return 1000 + ttl*part/100 }
	fresh := func() *Tenure { return NewTenure(1000, ttl) }
	for _, c := range []struct {
		name   string
		tenure *Tenure
		now    raft.Time
		want   Phase
	}{
		{"acquired", fresh(), at(79), Pending},
		{"acquired long ago", fresh(), at(80), Over},
		{"renewed", renewed(fresh(), at(10), at(20)), at(59), Running},
		{"no newer renewal", renewed(fresh(), at(10), at(20)), at(60), Stopping},
		{"no newer renewal for long", renewed(fresh(), at(10), at(20)), at(80), Over},
		{"an answer that is too old", renewed(fresh(), at(10), at(60)), at(60), Pending},
		{"an answer in the wrong order", renewed(renewed(fresh(), at(20), at(21)), at(10), at(22)), at(69), Running},
		{"an answer after the program was asked to end", renewed(renewed(fresh(), at(0), at(1)), at(49), at(51)), at(52), Stopping},
	} {
		if got := c.tenure.Phase(c.now); got != c.want {
			t.Errorf("%s: phase %d, want %d", c.name, got, c.want)
		}
	}
	lost := renewed(fresh(), at(0), at(1))
	lost.Lost()
	if lost.Phase(at(1)) != Over || lost.Renewed(at(2), at(3)) != Over {
		t.Error("a lost lock is held")
	}
}

func renewed(t *Tenure, asked, now raft.Time) *Tenure {
	t.Renewed(asked, now)
	return t
}
