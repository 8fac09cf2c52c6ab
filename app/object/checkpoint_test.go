package object

import (
	"fmt"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

func (b *bench) wantStored(name, state string, commands int) {
	b.t.Helper()
	if o := b.object(name); string(o.Checkpoint.Data) != state || len(o.Commands) != commands {
		b.t.Fatalf("%s has the checkpoint %q and %d commands, want %q and %d", name, o.Checkpoint.Data, len(o.Commands), state, commands)
	}
}

func TestLastPieceReplacesTheCommands(t *testing.T) {
	b := newBench(t, "bank")
	u := b.upload("bank", deviceA, []byte("state"))
	b.want(Done, Append("bank", 1, []byte("later")))
	b.want(Send, offerOf(u))
	for _, piece := range [][]byte{pieceOf(u, 0, 2), pieceOf(u, 0, 2), pieceOf(u, 4, 1)} {
		if r := b.want(Send, piece); r.Number != 2 {
			t.Fatalf("the next piece is at %d, want 2", r.Number)
		}
	}
	b.wantStored("bank", "", 2)
	b.want(Done, pieceOf(u, 2, 3))
	b.wantStored("bank", "state", 1)
}

func TestDamagedCheckpointDropsNothing(t *testing.T) {
	b := newBench(t, "bank")
	u := b.upload("bank", deviceA, []byte("state"))
	u.data = []byte("stale")
	b.wantSent(Malformed, u)
	b.wantStored("bank", "", 1)
}

func TestOlderCheckpointIsIgnored(t *testing.T) {
	b := newBench(t, "bank")
	older := b.upload("bank", deviceB, []byte("older"))
	b.want(Done, Append("bank", 1, nil))
	b.wantSent(Done, b.upload("bank", deviceA, []byte("newer")))
	b.wantSent(Done, older)
	b.wantStored("bank", "newer", 0)
}

func TestCheckpointOfADeletedObjectIsRefused(t *testing.T) {
	b := newBench(t, "bank")
	u := b.upload("bank", deviceA, []byte("state"))
	b.want(Send, offerOf(u))
	b.want(Done, Delete("bank"))
	b.want(Done, Open("bank", 1, deviceA))
	b.want(Absent, pieceOf(u, 0, 5))
	b.wantSent(Done, b.upload("bank", deviceA, []byte("new")))
	b.wantStored("bank", "new", 0)
}

func TestAbandonedUploadGivesWay(t *testing.T) {
	b := newBench(t, "bank", "queue")
	abandoned, waiting := b.upload("bank", deviceA, []byte("state")), b.upload("queue", deviceB, []byte("jobs"))
	b.want(Send, offerOf(abandoned))
	b.now += AbandonAfter
	b.want(Send, pieceOf(abandoned, 0, 2))
	b.now += AbandonAfter
	b.wantSent(Busy, waiting)
	b.now++
	b.wantSent(Done, waiting)
	b.want(Busy, pieceOf(abandoned, 2, 3))
	b.wantStored("bank", "", 1)
	b.wantStored("queue", "jobs", 0)
}

func TestAnotherProgramCompletesAnUpload(t *testing.T) {
	b := newBench(t, "bank")
	first, second := b.upload("bank", deviceA, []byte("state")), b.upload("bank", deviceB, []byte("state"))
	b.want(Send, offerOf(first))
	b.want(Send, pieceOf(first, 0, 2))
	r := b.want(Underway, offerOf(second))
	b.want(Done, second.Next(r, 3))
	b.wantStored("bank", "state", 0)
}

func TestDifferenceLastsUntilItIsOutdated(t *testing.T) {
	for name, outdate := range map[string]func(*bench){
		"the program starts again": func(b *bench) { b.want(Done, Open("bank", 1, deviceB)) },
		"two later checkpoints": func(b *bench) {
			for range 2 {
				if o := b.object("bank"); !o.Differs(deviceB) {
					b.t.Error("the difference is forgotten too early")
				}
				b.want(Done, Append("bank", 1, nil))
				b.wantSent(Done, b.upload("bank", deviceA, []byte("later")))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, "bank")
			u, other := b.upload("bank", deviceA, []byte("state")), b.upload("bank", deviceB, []byte("other"))
			b.want(Send, offerOf(u))
			b.wantSent(Differs, other)
			b.wantSent(Done, u)
			b.wantSent(Differs, other)
			b.wantStored("bank", "state", 0)
			if got := b.object("bank").Differences; !slices.Equal(got, []Difference{{deviceB, 1}}) {
				t.Fatalf("differences: %v", got)
			}
			outdate(b)
			if got := b.object("bank").Differences; len(got) > 0 {
				t.Errorf("differences remain: %v", got)
			}
		})
	}
}

func TestNewVersionIsUnsavedUntilItsCheckpoint(t *testing.T) {
	b := newBench(t, "bank")
	expect := func(when string, now, want raft.Time) {
		t.Helper()
		o := b.object("bank")
		if got := o.UnsavedVersionFor(now); got != want {
			t.Errorf("%s: %d ms, want %d", when, got, want)
		}
	}
	expect("at the first version", b.now+500, 0)
	b.want(Done, Open("bank", 2, deviceA))
	expect("on a device whose clock is behind", b.now-1, 0)
	b.now += 100
	b.want(Done, Append("bank", 2, []byte("x")))
	expect("after the switch", b.now+500, 600)
	b.send(b.upload("bank", deviceA, []byte("state")))
	expect("after the checkpoint", b.now+500, 0)
}

// serve stores a checkpoint of a fixed size for each object whose commands ask for one, as a program does.
func (b *bench) serve(size int) {
	b.t.Helper()
	for _, o := range b.app.List() {
		for _, c := range slices.Backward(o.Commands) {
			if c.Due {
				b.wantSent(Done, NewUpload(o.Name, o.Born, c.Number, deviceA, make([]byte, size)))
				break
			}
		}
	}
}

const largeState = 7 * mebibyte / 2

func TestCommandsDoNotFillTheState(t *testing.T) {
	names := []string{"a", "b", "c"}
	b := newBench(t, names...)
	b.serve(largeState)
	for range 10 { // more than the room that is left, and less than makes a usual checkpoint due
		for _, name := range names {
			b.want(Done, Append(name, 1, make([]byte, mebibyte/4)))
		}
		b.serve(largeState)
	}
}

func TestKeysGetTheRoomOfAnIdleObjectsCommands(t *testing.T) {
	b := newBench(t, "a")
	b.serve(largeState)
	b.want(Done, Append("a", 1, make([]byte, 3*mebibyte)))
	for key := range 12 {
		if got := b.put(fmt.Sprint(key), mebibyte); got != kv.Done {
			t.Fatalf("key %d: %s", key, got)
		}
		b.serve(largeState)
	}
}

func TestRefusalsAskForOneCheckpoint(t *testing.T) {
	b := newBench(t, "bank")
	b.want(Done, Append("bank", 1, []byte("clear")))
	b.fillWithKeys()
	for range 3 {
		b.want(StateFull, Append("bank", 1, make([]byte, 1000)))
	}
	o := b.object("bank")
	if last := o.Commands[len(o.Commands)-1]; o.Number() != 3 || !last.Due || last.Version != 1 {
		t.Errorf("the newest step is %+v, want number 3 with a checkpoint due", last)
	}
}
