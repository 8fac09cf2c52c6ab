package kv

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

func applyOps(t *testing.T, s *Store, ops ...Operation) {
	t.Helper()
	command, err := Txn(Transaction{Then: ops})
	if err != nil {
		t.Fatal(err)
	}
	next := s.Applied() + 1
	s.Apply(raft.Entry{Index: next, Time: raft.Time(next), Kind: raft.EntryCommand, Data: command})
}

// readSome reads up to n keys.
func readSome(c *Cursor, n int) ([]Item, error) {
	items := []Item{}
	err := c.Peek(func(it Item) bool {
		items = append(items, it)
		return len(items) < n
	})
	if len(items) > 0 {
		c.Pass(items[len(items)-1].Key)
	}
	return items, err
}

func randomWord(rng *rand.Rand, parts int) (word string) {
	for range parts {
		word += []string{"a", "b", "ä", HiddenPrefix}[rng.IntN(4)]
	}
	return word
}

// randomSelection also returns the keys that it must have.
func randomSelection(rng *rand.Rand, s *Store) (Selection, []Item) {
	prefix := randomWord(rng, rng.IntN(2))
	within := []string{randomWord(rng, rng.IntN(3)), randomWord(rng, rng.IntN(3))}
	without := randomWord(rng, 2)
	want := []Item{}
	for key := range s.order.from("") {
		begins := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
		granted := slices.ContainsFunc(within, begins) && !begins(without)
		if it, _ := s.Lookup(key); granted && Matches(key, prefix) {
			want = append(want, it)
		}
	}
	return Select(prefix).Within(within).Without(without), want
}

func TestCursorsSeeOneMoment(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s := New(Options{})
		var cursors [5]*Cursor
		var unread [5][]Item
		for step := range 500 {
			put := Operation{Kind: OpPut, Key: randomWord(rng, 1+rng.IntN(3)), Value: fmt.Append(nil, step), TTL: TTL(50 * rng.IntN(2))}
			applyOps(t, s, put, put, Operation{Kind: OpDelete, Key: randomWord(rng, 1+rng.IntN(3))})
			i := rng.IntN(len(cursors))
			if cursors[i] == nil {
				keys, want := randomSelection(rng, s)
				cursors[i] = s.Cursor(keys)
				unread[i] = want
				continue
			}
			n := 1 + rng.IntN(2)
			got, err := readSome(cursors[i], n)
			if want := unread[i][:min(n, len(unread[i]))]; err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, step %d: %v, %v; want %v", seed, step, got, err, want)
			}
			unread[i] = unread[i][len(got):]
			if len(got) == 0 {
				cursors[i].Close()
				cursors[i] = nil
			}
		}
	}
}

func TestCursorKeepsOnlyWhatItWillRead(t *testing.T) {
	s := New(Options{})
	change := func() {
		for _, key := range []string{"a/1", "a/2", "m/1", "z/1"} {
			applyOps(t, s, Operation{Kind: OpPut, Key: key})
		}
	}
	change()
	c := s.Cursor(Select("").Within([]string{"z/", "a/"}))
	c.Pass("a/1")
	change()
	change()
	if got := slices.Collect(s.past.order.from("")); !slices.Equal(got, []string{"a/2", "z/1"}) || len(s.past.versions) != 2 {
		t.Errorf("it keeps %d versions of %q", len(s.past.versions), got)
	}
	c.Close()
	if s.past.bytes != 0 {
		t.Errorf("%d bytes outlast the cursor", s.past.bytes)
	}
}

func TestTheSlowestCursorIsLostFirst(t *testing.T) {
	s := New(Options{})
	rewrite := func() {
		for i := range 15 {
			applyOps(t, s, Operation{Kind: OpPut, Key: fmt.Sprint("large/", i), Value: make([]byte, MaxValueBytes)})
		}
	}
	expect := func(name string, c *Cursor, want error) {
		t.Helper()
		if err := c.Peek(func(Item) bool { return true }); !errors.Is(err, want) || s.past.bytes > MaxPastBytes {
			t.Errorf("%s: %v with %d bytes, want %v", name, err, s.past.bytes, want)
		}
	}
	rewrite()
	bystander := s.Cursor(Select("small/"))
	old := s.Cursor(Select(""))
	rewrite()
	rewrite()
	expect("alone", old, nil)
	young := s.Cursor(Select(""))
	rewrite()
	expect("the older one", old, ErrCursorLost)
	expect("the younger one", young, nil)
	expect("on other keys", bystander, nil)
	if err := s.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	expect("after a snapshot", young, ErrCursorLost)
}
