package kvtest

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckOfWatches(t *testing.T) {
	a := Event{"k", "a", 5}
	b := Event{"k", "b", 6}
	gone := Event{"k", "", 7}
	lost := Event{"k", "lost", 8}
	for _, c := range []struct {
		name    string
		present []Event
		begin   uint64
		events  []Event
		end     uint64
		fault   string
	}{
		{"everything", []Event{a}, 5, []Event{b, gone, lost}, 9, ""},
		{"a lost put that never shows", []Event{a}, 5, []Event{b, gone}, 9, ""},
		{"a watch that lags", []Event{a}, 5, []Event{b}, 6, ""},
		{"present keys from before the call", nil, 4, nil, 4, "not linearizable"},
		{"present keys older than their mark", []Event{a}, 6, []Event{gone}, 7, "lack"},
		{"present keys newer than their mark", []Event{a}, 4, nil, 4, "newer than the mark"},
		{"a gap", []Event{a}, 5, []Event{gone}, 7, "is missing"},
		{"a mark beyond the events", []Event{a}, 5, []Event{b}, 7, "is missing"},
		{"a repetition", []Event{a}, 5, []Event{b, b}, 6, "comes after"},
		{"a lost put twice", []Event{a}, 5, []Event{b, gone, lost, {"k", "lost", 9}}, 9, "no client"},
		{"another index", []Event{a}, 5, []Event{{"k", "b", 7}}, 7, "no client"},
	} {
		h := &History{}
		h.Return(1, h.Call(), Input{Kind: Put, Key: "k", Value: "a"}, Output{Index: 5})
		w := h.Watch(2, h.Call(), []string{"k"}, c.present, c.begin)
		h.Return(1, h.Call(), Input{Kind: Put, Key: "k", Value: "b"}, Output{Index: 6})
		h.Return(1, h.Call(), Input{Kind: Delete, Key: "k"}, Output{Index: 7, Held: true})
		h.Return(1, h.Call(), Input{Kind: Put, Key: "k", Value: "lost"}, Output{Unknown: true})
		for _, e := range c.events {
			w.Deliver(e)
		}
		w.Reach(c.end)
		if err := h.Check(); (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
