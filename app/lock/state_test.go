package lock

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// Devices of the tests.
var (
	attic  = raft.NodeID(strings.Repeat("a", raft.NodeIDLen))
	cellar = raft.NodeID(strings.Repeat("c", raft.NodeIDLen))
	garage = raft.NodeID(strings.Repeat("g", raft.NodeIDLen))
)

const ttl = raft.Time(10_000)

// log applies commands to an App, each at the next index.
type log struct {
	t    *testing.T
	app  *App
	last raft.Entry
}

func newLog(t *testing.T) *log {
	return &log{t: t, app: New(kv.New(kv.Options{})), last: raft.Entry{Index: 1, Term: 1}}
}

// apply applies a command after so many milliseconds of cluster time.
func (l *log) apply(after raft.Time, command []byte, err error) Outcome {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
	l.last.Index++
	l.last.Time += after
	l.last.Kind, l.last.Data = raft.EntryCommand, command
	outcome, ok := ParseOutcome(l.app.Apply(l.last))
	if !ok {
		l.t.Fatalf("no outcome of %x", command)
	}
	return outcome
}

func (l *log) acquire(after raft.Time, name string, device raft.NodeID) Outcome {
	l.t.Helper()
	command, err := Acquire(name, device, ttl, "", Start{Boot: 1})
	return l.apply(after, command, err)
}

func (l *log) release(after raft.Time, term raft.Term, locks ...Held) Outcome {
	l.t.Helper()
	command, err := Release(term, locks...)
	return l.apply(after, command, err)
}

func (l *log) want(got, want Outcome, what string) {
	l.t.Helper()
	if got != want {
		l.t.Fatalf("%s: outcome %d, want %d", what, got, want)
	}
}

func TestOneOwner(t *testing.T) {
	l := newLog(t)
	l.want(l.acquire(0, "boiler", attic), Done, "a free lock")
	held := Held{"boiler", l.last.Index}
	l.want(l.acquire(0, "boiler", cellar), NotFree, "a held lock")
	l.want(l.acquire(0, "boiler", attic), NotFree, "a held lock, by its owner")
	l.want(l.release(0, 0, Held{"boiler", held.Token - 1}), NotHeld, "a release with an older token")
	l.want(l.release(0, 7, held), NotHeld, "a release of the leader of another term")
	l.want(l.release(0, 0, held), Done, "a release")
	if got := l.app.Locks(); len(got) != 0 {
		t.Errorf("a free lock is kept: %+v", got)
	}
	l.want(l.acquire(0, "boiler", cellar), Done, "a lock that was released")
}

// The device that lost a lock by its silence lets others go first.
func TestSilentOwnerWaits(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	l.want(l.release(0, l.last.Term, Held{"boiler", l.last.Index}), Done, "a release by the leader")
	l.want(l.acquire(ttl/othersFirst-1, "boiler", attic), NotFree, "the silent device, at once")
	l.want(l.acquire(1, "boiler", attic), Done, "the silent device, when no other wanted it")
	l.release(0, l.last.Term, Held{"boiler", l.last.Index})
	l.want(l.acquire(0, "boiler", cellar), Done, "another device")
	if k := l.app.Lock("boiler"); k.claimableBy(attic, l.last.Time+claimPause-1) || !k.claimableBy(attic, l.last.Time+claimPause) || !k.claimableBy(garage, l.last.Time) {
		t.Error("the silent device may claim the lock too early, or others may not")
	}
}

func TestMoveReservesForSuccessor(t *testing.T) {
	l := newLog(t)
	l.acquire(0, "boiler", attic)
	held := Held{"boiler", l.last.Index}
	tell := func(k kind, lock Held, device raft.NodeID) Outcome {
		data, err := encode(record{Kind: k, Name: lock.Name, Token: lock.Token, Device: device})
		return l.apply(0, data, err)
	}
	l.want(tell(kindAsk, Held{"boiler", 1}, cellar), NotHeld, "a question with another token")
	l.want(tell(kindMove, held, cellar), NotHeld, "an answer without a question")
	l.want(tell(kindAsk, held, cellar), Done, "a question")
	l.want(tell(kindMove, held, garage), NotHeld, "an answer of another device")
	l.want(tell(kindAsk, held, attic), Done, "the question taken back")
	if got := l.app.Lock("boiler"); got.Asked != "" {
		t.Errorf("a question that was taken back remains: %+v", got)
	}
	l.want(tell(kindMove, held, cellar), NotHeld, "an answer to a question that was taken back")
	l.want(tell(kindAsk, held, cellar), Done, "another question")
	l.last.Time += moveWindow
	l.want(tell(kindMove, held, cellar), NotHeld, "an answer that is too late")
	l.want(tell(kindAsk, held, cellar), Done, "a third question")
	if got := l.app.Lock("boiler"); got.Owner != attic || got.Successor != "" {
		t.Errorf("before the answer the lock is %+v", got)
	}
	l.want(tell(kindMove, held, cellar), Done, "the answer")
	if got := l.app.Lock("boiler"); got.Owner != attic || got.Successor != cellar {
		t.Errorf("after the answer the lock is %+v", got)
	}
	l.want(l.release(0, 0, held), Done, "the release")
	l.want(l.acquire(moveWindow-1, "boiler", attic), NotFree, "another device than the successor")
	l.want(l.acquire(0, "boiler", cellar), Done, "the successor")
}

// A service that restarts on its device does not move to another one.
func TestOwnerReservesForRestart(t *testing.T) {
	l := newLog(t)
	for _, late := range []raft.Time{0, moveWindow} {
		l.want(l.acquire(0, "boiler", attic), Done, "a free lock")
		held := Held{"boiler", l.last.Index}
		data, err := encode(record{Kind: kindMove, Name: held.Name, Token: held.Token, Device: attic})
		l.want(l.apply(0, data, err), Done, "the reservation")
		l.want(l.release(late, 0, held), Done, "the release")
		if late == 0 {
			l.want(l.acquire(moveWindow-1, "boiler", cellar), NotFree, "another device, during the restart")
			l.want(l.acquire(0, "boiler", attic), Done, "the device of the service")
			l.want(l.release(0, 0, Held{"boiler", l.last.Index}), Done, "the next release")
		}
		l.want(l.acquire(0, "boiler", cellar), Done, "another device, after that")
		l.want(l.release(0, 0, Held{"boiler", l.last.Index}), Done, "its release")
	}
}

func TestLimits(t *testing.T) {
	l := newLog(t)
	name := func(i int) string { return strings.Repeat("n", 1+i%60) + string(rune('a'+i/60)) }
	for i := range MaxLocks {
		l.want(l.acquire(0, name(i), attic), Done, name(i))
	}
	l.want(l.acquire(0, "more", attic), TooMany, "one lock more")
	raise, err := Raise(LevelBatches)
	changed := l.app.Changed()
	l.want(l.apply(0, raise, err), Done, "the level with the reserve on top")
	select {
	case <-changed:
	default:
		t.Error("the level has changed unnoticed")
	}
	for i := range 32 {
		l.want(l.acquire(0, name(MaxLocks+i), attic), Done, "a lock of the reserve")
	}
	l.want(l.acquire(0, "more", attic), TooMany, "one lock beyond the reserve")
	for _, bad := range []string{"", "a b", "-a", "a/b", strings.Repeat("n", MaxNameBytes+1)} {
		if _, err := Acquire(bad, attic, ttl, "", Start{}); !errors.Is(err, ErrBadCommand) {
			t.Errorf("name %q: %v", bad, err)
		}
	}
	if _, err := Acquire("boiler", attic, MinTTL-1, "", Start{}); !errors.Is(err, ErrBadCommand) {
		t.Errorf("a TTL that is too short: %v", err)
	}
	l.want(l.apply(0, []byte{format, 1, 2, 3}, nil), Malformed, "noise")
}

// A snapshot has everything; a backup of earlier times leaves the locks as they are.
func TestSnapshotAndRestore(t *testing.T) {
	l := newLog(t)
	put, err := kv.Put("key", []byte("old"), nil)
	if err != nil {
		t.Fatal(err)
	}
	l.last.Index, l.last.Kind, l.last.Data = 2, raft.EntryCommand, put
	l.app.Apply(l.last)
	l.acquire(0, "boiler", attic)
	held := Held{"boiler", l.last.Index}
	backup := l.app.Snapshot()

	copied := New(kv.New(kv.Options{}))
	if err := copied.Restore(backup); err != nil || !bytes.Equal(copied.Snapshot(), backup) {
		t.Errorf("a restored snapshot is another: %v", err)
	}
	l.release(0, 0, held)
	l.acquire(0, "boiler", cellar)
	l.last.Index++
	if err := l.app.Adopt(backup, 0, l.last); err != nil {
		t.Fatal(err)
	}
	if got := l.app.Lock("boiler"); got.Owner != cellar {
		t.Errorf("after a restore from a backup the owner is %q", got.Owner)
	}
	for _, bad := range [][]byte{nil, {200}, backup[:5], append([]byte{1}, backup...)} {
		if err := copied.Restore(bad); err == nil {
			t.Errorf("%.20x was restored", bad)
		}
	}
	if !bytes.Equal(copied.Snapshot(), backup) {
		t.Error("a failed restore changed the state")
	}
}

func FuzzCommand(f *testing.F) {
	acquire, err := Acquire("boiler", attic, ttl, "", Start{})
	if err != nil {
		f.Fatal(err)
	}
	release, err := Release(3, Held{"boiler", 2})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(acquire)
	f.Add(release)
	f.Fuzz(func(t *testing.T, command []byte) {
		app := New(kv.New(kv.Options{}))
		app.Apply(raft.Entry{Index: 2, Term: 1, Kind: raft.EntryCommand, Data: command})
		again := New(kv.New(kv.Options{}))
		if state := app.Snapshot(); again.Restore(state) != nil || !bytes.Equal(again.Snapshot(), state) {
			t.Errorf("after %x the snapshot cannot be restored", command)
		}
	})
}
