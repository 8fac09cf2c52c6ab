package object

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

var (
	deviceA = raft.NodeID(strings.Repeat("a", raft.NodeIDLen))
	deviceB = raft.NodeID(strings.Repeat("b", raft.NodeIDLen))
)

const mebibyte = 1 << 20

// bench feeds an App with entries.
type bench struct {
	t     *testing.T
	app   *App
	index raft.Index
	now   raft.Time
}

// newBench returns an App with these objects, each at version 1 and number 1.
func newBench(t *testing.T, names ...string) *bench {
	store := kv.New(kv.Options{})
	b := &bench{t: t, app: New(store, store), now: 1000}
	for _, name := range names {
		b.want(Done, Open(name, 1, deviceA))
	}
	return b
}

func (b *bench) apply(command []byte) []byte {
	b.index++
	return b.app.Apply(raft.Entry{Index: b.index, Term: 1, Time: b.now, Kind: raft.EntryCommand, Data: command})
}

func (b *bench) do(command []byte) Result {
	b.t.Helper()
	r, err := ParseResult(b.apply(command))
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *bench) want(outcome Outcome, command []byte) Result {
	b.t.Helper()
	r := b.do(command)
	if r.Outcome != outcome {
		b.t.Fatalf("entry %d has the outcome %d, want %d", b.index, r.Outcome, outcome)
	}
	return r
}

func (b *bench) object(name string) Object {
	b.t.Helper()
	o, ok, _ := b.app.Get(name)
	if !ok {
		b.t.Fatalf("there is no object %q", name)
	}
	return o
}

func (b *bench) put(key string, size int) kv.Outcome {
	b.t.Helper()
	command, err := kv.Put(key, make([]byte, size), nil)
	if err != nil {
		b.t.Fatal(err)
	}
	r, err := kv.ParseResult(b.apply(command))
	if err != nil {
		b.t.Fatal(err)
	}
	return r.Outcome
}

// fillWithKeys leaves no room, and returns the number of large keys that fitted.
func (b *bench) fillWithKeys() (large int) {
	for b.put(fmt.Sprint("large", large), mebibyte) == kv.Done {
		large++
	}
	for size := mebibyte / 2; size > 0; size /= 2 {
		b.put(fmt.Sprint("small", size), size)
	}
	return large
}

// upload returns the Upload of a state at the newest number.
func (b *bench) upload(name string, device raft.NodeID, state []byte) Upload {
	o := b.object(name)
	return NewUpload(name, o.Born, o.Number(), device, state)
}

func offerOf(u Upload) []byte { return u.Next(Result{Outcome: Busy}, 0) }

func pieceOf(u Upload, offset uint64, size int) []byte {
	return u.Next(Result{Outcome: Send, Number: offset}, size)
}

// send sends an upload for as long as the App asks for pieces.
func (b *bench) send(u Upload) Outcome {
	b.t.Helper()
	r := b.do(offerOf(u))
	for r.Outcome == Send || r.Outcome == Underway {
		r = b.do(u.Next(r, mebibyte))
	}
	return r.Outcome
}

func (b *bench) wantSent(outcome Outcome, u Upload) {
	b.t.Helper()
	if got := b.send(u); got != outcome {
		b.t.Fatalf("the upload ends with the outcome %d, want %d", got, outcome)
	}
}

func TestOnlyTheVersionInForceIsTaken(t *testing.T) {
	b := newBench(t, "bank")
	if r := b.want(Done, Open("bank", 1, deviceB)); r.Number != 1 {
		t.Errorf("a start with the same version leads to number %d, want 1", r.Number)
	}
	b.want(WrongVersion, Append("bank", 2, []byte("early")))
	b.want(Done, Open("bank", 2, deviceB))
	b.want(WrongVersion, Append("bank", 1, []byte("late")))
	b.want(WrongVersion, Open("bank", 1, deviceA))
	if r := b.want(Done, Append("bank", 0, []byte("any"))); r.Number != 3 {
		t.Errorf("the command after the switch has the number %d, want 3", r.Number)
	}
}

func TestFullBacklogRefusesUntilACheckpoint(t *testing.T) {
	b := newBench(t, "bank")
	b.want(Done, Append("bank", 1, make([]byte, MaxBacklogBytes-2*commandOverhead)))
	b.want(BacklogFull, Append("bank", 1, nil))
	b.want(Done, Open("bank", 2, deviceA))
	b.wantSent(Done, b.upload("bank", deviceA, []byte("state")))
	if r := b.want(Done, Append("bank", 2, nil)); r.Number != 4 {
		t.Errorf("the next command has the number %d, want 4", r.Number)
	}
}

type atLevel struct {
	kv.Locks
	level int
}

func (l atLevel) Level() int { return l.level }

func TestOneCutoffAfterEachCheckpointNeedsNoRoom(t *testing.T) {
	cutoff := Append("bank", 0, []byte(Cutoff))
	for refusal, fill := range map[Outcome]func(*bench){
		BacklogFull: func(b *bench) { b.want(Done, Append("bank", 1, make([]byte, MaxBacklogBytes-2*commandOverhead))) },
		StateFull:   func(b *bench) { b.fillWithKeys() },
	} {
		b := newBench(t, "bank")
		fill(b)
		b.app.keys.UseLocks(atLevel{level: lock.LevelBatches})
		b.want(refusal, cutoff)
		b.app.keys.UseLocks(atLevel{level: lock.LevelSubscriptions})
		b.want(refusal, Append("bank", 0, make([]byte, len(Cutoff))))
		b.want(Done, cutoff)
		b.want(refusal, cutoff)
		b.wantSent(Done, b.upload("bank", deviceA, make([]byte, 1000)))
		b.want(Done, cutoff)
	}
}

func TestObjectsAndKeysShareTheLimit(t *testing.T) {
	alone := newBench(t).fillWithKeys()
	b := newBench(t, "bank")
	b.want(Done, Append("bank", 1, make([]byte, 3*mebibyte)))
	if beside := b.fillWithKeys(); beside != alone-3 {
		t.Errorf("%d MiB of keys fit beside 3 MiB of commands, and %d alone", beside, alone)
	}
	b.want(StateFull, Append("bank", 1, make([]byte, 1000)))
	b.want(Done, Delete("bank"))
	if got := b.put("after", mebibyte); got != kv.Done {
		t.Errorf("a put after the delete: %s", got)
	}
}

func TestFullStateHasRoomForOneCheckpoint(t *testing.T) {
	b := newBench(t, "bank", "queue")
	b.fillWithKeys()
	largest := make([]byte, MaxCheckpointBytes)
	b.wantSent(Done, b.upload("bank", deviceA, largest))
	b.wantSent(StateFull, b.upload("queue", deviceA, largest))
	// One that does not grow always fits.
	b.want(Done, Open("bank", 2, deviceA))
	b.wantSent(Done, b.upload("bank", deviceA, largest))
}

func TestNumberOfObjectsIsLimited(t *testing.T) {
	b := newBench(t)
	for i := range MaxObjects {
		b.want(Done, Open(fmt.Sprint(i), 1, deviceA))
	}
	b.want(TooMany, Open("more", 1, deviceA))
	b.want(Done, Open("0", 2, deviceA))
	b.want(Done, Delete("0"))
	b.want(Done, Open("more", 1, deviceA))
}
