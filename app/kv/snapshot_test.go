package kv

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

func applied(t testing.TB, commands ...[]byte) *Store {
	t.Helper()
	s := New(Options{})
	for i, c := range commands {
		s.Apply(raft.Entry{Index: raft.Index(i + 1), Term: 1, Kind: raft.EntryCommand, Data: c})
	}
	return s
}

func mustPut(t testing.TB, key string, value []byte) []byte {
	t.Helper()
	c, err := Put(key, value, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Any state can be restored from its snapshot into a store with other data. The restored store then
// behaves like the original.
func TestSnapshotRoundTrip(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for range 50 {
		var commands [][]byte
		for range r.Intn(3000) {
			commands = append(commands, mustPut(t, fmt.Sprint("key/", r.Intn(1000)), make([]byte, r.Intn(100))))
		}
		want := applied(t, commands...)
		var told raft.Index
		got := New(Options{Restored: func(i raft.Index, _ Trail) { told = i }})
		got.Apply(raft.Entry{Index: 1, Kind: raft.EntryCommand, Data: mustPut(t, "gone", []byte("x"))})
		if err := got.Restore(want.Snapshot()); err != nil {
			t.Fatal(err)
		}
		if told != want.Applied() {
			t.Fatalf("it told of index %d, want %d", told, want.Applied())
		}
		next := raft.Entry{Index: want.Applied() + 1, Kind: raft.EntryCommand, Data: mustPut(t, "next", []byte("y"))}
		want.Apply(next)
		got.Apply(next)
		if !bytes.Equal(got.Snapshot(), want.Snapshot()) || got.Stats() != want.Stats() {
			t.Fatal("the restored state differs")
		}
		a, b := got.List(ListQuery{}), want.List(ListQuery{})
		if !slices.EqualFunc(a.Items, b.Items, func(x, y Item) bool { return x.Key == y.Key && x.Index == y.Index }) {
			t.Fatal("the restored keys differ")
		}
	}
}

func TestSnapshotFormat(t *testing.T) {
	// version, applied, keys; for each: key, index, deadline, value
	const want = "01" + "03" + "02" + "026161" + "01" + "00" + "036f6e65" + "026262" + "03" + "cf0f" + "00"
	expiring, err := PutTTL("bb", nil, 999, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{})
	for i, c := range [][]byte{mustPut(t, "aa", []byte("one")), mustPut(t, "bb", []byte("two")), expiring} {
		s.Apply(raft.Entry{Index: raft.Index(i + 1), Time: 1000, Kind: raft.EntryCommand, Data: c})
	}
	b := s.Snapshot()
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("the snapshot is %s, want %s", got, want)
	}
	back := New(Options{})
	if err := back.Restore(b); err != nil {
		t.Fatal(err)
	}
	x, _ := back.Lookup("aa")
	y, _ := back.Lookup("bb")
	if string(x.Value) != "one" || x.Index != 1 || x.Deadline != 0 || y.Index != 3 || y.Deadline != 1999 || back.Applied() != 3 {
		t.Errorf("%+v, %+v, applied %d", x, y, back.Applied())
	}
	if at := back.Due(); at != 1999 {
		t.Errorf("due at %d, want 1999", at)
	}
	b[0]++
	if err := back.Restore(b); !errors.Is(err, ErrBadSnapshot) {
		t.Errorf("another version: %v", err)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add(applied(f, mustPut(f, "a", []byte("1")), mustPut(f, "b", nil)).Snapshot())
	f.Add([]byte{1, 5, 255, 255, 255, 255, 15})
	f.Add([]byte{1, 1, 1, 1, 'a', 2, 0})
	f.Add([]byte{1, 1, 1, 1, 'a', 1, 0})
	f.Add([]byte{2, 1, 1, 1, 'a', 1, 9, 0})
	f.Add([]byte{3})
	f.Fuzz(func(t *testing.T, data []byte) {
		s := applied(t, mustPut(t, "before", []byte("x")))
		before := s.Snapshot()
		if err := s.Restore(data); err != nil {
			if !errors.Is(err, ErrBadSnapshot) || !bytes.Equal(s.Snapshot(), before) {
				t.Fatalf("refused with %v, the state changed: %v", err, !bytes.Equal(s.Snapshot(), before))
			}
			return
		}
		again := New(Options{})
		if err := again.Restore(s.Snapshot()); err != nil || !bytes.Equal(again.Snapshot(), s.Snapshot()) {
			t.Fatalf("the snapshot of the restored state cannot be restored: %v", err)
		}
	})
}
