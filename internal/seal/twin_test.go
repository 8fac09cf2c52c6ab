package seal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
)

func TestTwins(t *testing.T) {
	a := newDevice(t, invitation)
	anotherRun := func() *Sealer {
		trust, err := NewTrust(a.private, "test", invitation)
		if err != nil {
			t.Fatal(err)
		}
		return New(trust, a.boot)
	}
	expect := func(what string, s *Sealer, packet []byte, want error, replies int) []byte {
		t.Helper()
		in := s.Receive(bytes.Clone(packet))
		if !errors.Is(in.Err, want) || len(in.Replies) != replies {
			t.Fatalf("%s: %v, with %d replies", what, in.Err, len(in.Replies))
		}
		return bytes.Join(in.Replies, nil)
	}
	b := anotherRun()
	expect("a packet that comes back", a.Sealer, a.Announcement(), ErrOwn, 0)
	answer := expect("the question", b, a.Announcement(), ErrOwn, 1)
	last := expect("the answer", a.Sealer, answer, ErrTwin, 1)
	expect("the last packet", b, last, ErrTwin, 0)

	later := anotherRun()
	expect("a recording", later, answer, ErrOwn, 0)
	binary.BigEndian.PutUint64(answer[offTwinEcho:], later.trust.nonce)
	expect("a changed recording", later, answer, ErrOwn, 0)
}

func TestTwinNotes(t *testing.T) {
	private := newDevice(t, invitation).private
	run := func() *Trust {
		trust, err := NewTrust(private, "test", invitation)
		if err != nil {
			t.Fatal(err)
		}
		return trust
	}
	expect := func(what string, reader *Trust, note []byte, want bool) {
		t.Helper()
		if reader.ReadTwinNote(note) != want {
			t.Errorf("%s: want %v", what, want)
		}
	}
	a := run()
	b := run()
	expect("no note", a, nil, false)
	expect("its own note", a, a.TwinNote(), false)
	expect("its own note again", a, a.TwinNote(), false)
	expect("the question", b, a.TwinNote(), false)
	expect("the answer", a, b.TwinNote(), true)
	expect("the answer to that", b, a.TwinNote(), true)

	later := run()
	old := a.TwinNote()
	expect("the note of an earlier run", later, old, false)
	binary.BigEndian.PutUint64(old[8:], later.nonce)
	expect("a changed note", later, old, false)
}
