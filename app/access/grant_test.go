package access

import (
	"strings"
	"testing"
)

func TestQueueIncludesEnqueue(t *testing.T) {
	g := Grant{Queues: []string{"water"}, Enqueue: []string{"mail"}}
	for name, want := range map[string][2]bool{"water": {true, true}, "mail": {false, true}, "water2": {}} {
		if got := [2]bool{g.Allows(Queue, name), g.Allows(Enqueue, name)}; got != want {
			t.Errorf("%s: queue and enqueue are %v, want %v", name, got, want)
		}
	}
}

func TestAdd(t *testing.T) {
	g := Grant{Read: []string{"b"}, Write: []string{"b"}}
	g.Add(Read, "a", "b")
	g.Add(Write, "", "c")
	if got := strings.Join(g.Flags(), " "); got != "--read=a --read=b --write=c" {
		t.Errorf("got %s", got)
	}
}

func TestInvalidGrants(t *testing.T) {
	for _, g := range []Grant{
		{}, {Name: ".."}, {Name: "a/b"}, {Name: "%h"}, {Name: "a\n"},
		{Name: "a", Group: "-"}, {Name: "a", Group: "a b"},
		{Name: "a", Read: []string{""}}, {Name: "a", Read: []string{"house/#"}}, {Name: "a", Write: []string{"edgeraft/open"}},
		{Name: "a", Queues: []string{"*"}}, {Name: "a", Locks: strings.Fields(strings.Repeat("x ", MaxEntries+1))},
	} {
		if g.Validate() == nil {
			t.Errorf("%+v is valid", g)
		}
	}
}
