package object

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The expected bytes in this file are stored on devices. They must never change.

func sumOf(state string) string {
	sum := sha256.Sum256([]byte(state))
	return string(sum[:])
}

// storedDevice returns a device ID with its length in front.
func storedDevice(id raft.NodeID) string { return string(rune(len(id))) + string(id) }

func TestCommandBytes(t *testing.T) {
	u := NewUpload("bank", 7, 300, deviceA, []byte("state"))
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"open":   {Open("bank", 2, deviceA), "\x11\x01\x04bank" + storedDevice(deviceA) + "\x02\x00\x00\x00"},
		"append": {Append("bank", 2, []byte("data")), "\x11\x02\x04bank\x00\x02\x00\x00\x00data"},
		"offer":  {offerOf(u), "\x11\x03\x04bank" + storedDevice(deviceA) + "\x00\x07\xac\x02\x05" + sumOf("state")},
		"piece":  {pieceOf(u, 1, 3), "\x11\x04\x04bank\x00\x00\x07\xac\x02\x01" + sumOf("state") + "tat"},
		"delete": {Delete("bank"), "\x11\x05\x04bank\x00\x00\x00\x00\x00"},
	} {
		if string(c.got) != c.want {
			t.Errorf("%s is %q, want %q", name, c.got, c.want)
		}
		r, ok := decode([]byte(c.want))
		if !ok || string(r.encode()) != c.want {
			t.Errorf("%s is read as %+v, %v", name, r, ok)
		}
		for size := 1; size < len(c.want)-len(r.data); size++ {
			if got := newBench(t, "bank").do(c.got[:size]); got.Outcome != Malformed {
				t.Errorf("the first %d bytes of %s have the outcome %d", size, name, got.Outcome)
			}
		}
	}
}

func TestResultBytes(t *testing.T) {
	outcomes := []Outcome{Done, Malformed, Absent, WrongVersion, TooMany, StateFull, BacklogFull, Send, Underway, Busy, Differs}
	for stored, outcome := range outcomes {
		r, want := Result{outcome, 7, 300}, []byte{byte(stored), 7, 0xac, 2}
		if read, err := ParseResult(want); err != nil || read != r || !bytes.Equal(r.encode(), want) {
			t.Errorf("%+v is stored as %x; %x is read as %+v, %v", r, r.encode(), want, read, err)
		}
	}
}

// richBench has a checkpoint, commands, a difference and a part of the next checkpoint.
func richBench(t *testing.T) *bench {
	b := newBench(t, "bank")
	b.wantSent(Done, b.upload("bank", deviceA, []byte("old")))
	b.wantSent(Differs, b.upload("bank", deviceB, []byte("other")))
	b.want(Done, Open("bank", 2, deviceA))
	b.want(Done, Append("bank", 2, []byte("data")))
	u := b.upload("bank", deviceA, []byte("state"))
	b.want(Send, offerOf(u))
	b.want(Send, pieceOf(u, 0, 2))
	return b
}

func TestSnapshotBytes(t *testing.T) {
	want := "\x11\x01\x01" + // format, version, one object
		"\x04bank\x00\x01\x44\x00" + // name, encoding, born, bytes since the last due command, shift
		"\x01\x01\x03old" + // checkpoint: number, version, data
		"\x02" + "\xe8\x07\x02\x01\x00" + "\xe8\x07\x00\x00\x04data" + // commands: time, version, due, data
		"\x01" + storedDevice(deviceB) + "\x01" + // differences
		"\x01\x04bank\x03\x05\xe8\x07" + sumOf("state") + "\x02st" // staged: name, number, size, touched, sum, data
	if got := richBench(t).app.SnapshotHead(); string(got) != want {
		t.Errorf("the snapshot begins with\n%q, want\n%q", got, want)
	}
	b := newBench(t)
	keys := b.app.keys.Snapshot()
	if got := b.app.Snapshot(); !bytes.Equal(got, keys) {
		t.Errorf("without objects the snapshot is %q, want that of the keys, %q", got, keys)
	}
	if err := b.app.Restore(append([]byte(want), keys...)); err != nil {
		t.Fatal(err)
	}
	if got := b.app.SnapshotHead(); string(got) != want {
		t.Errorf("after Restore the snapshot begins with\n%q, want\n%q", got, want)
	}
	b.want(Done, pieceOf(b.upload("bank", deviceA, []byte("state")), 2, 3))
	b.wantStored("bank", "state", 0)
}

func TestBadSnapshotChangesNothing(t *testing.T) {
	whole := richBench(t).app.Snapshot()
	b := newBench(t, "queue")
	before := b.app.Snapshot()
	for size := range len(whole) {
		if b.app.Restore(whole[:size]) == nil || b.app.Adopt(whole[:size], 0, raft.Entry{Index: 9}) == nil {
			t.Fatalf("the first %d of %d bytes are taken", size, len(whole))
		}
	}
	whole[1]++
	if err := b.app.Restore(whole); !errors.Is(err, wire.ErrVersion) {
		t.Errorf("a snapshot of a later version: %v", err)
	}
	if !bytes.Equal(b.app.Snapshot(), before) {
		t.Error("a refused snapshot has changed the state")
	}
}
