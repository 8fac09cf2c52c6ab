package kv

import (
	"fmt"
	"testing"
)

func TestMainPrefix(t *testing.T) {
	l := newLog(t)
	l.store.Private().Set("job/large", make([]byte, 4<<20))
	for _, step := range []struct {
		prefix       string
		count, bytes int
		want         string
	}{
		{"", 0, 0, ""},
		{"door/front/", 1, 1, "door/"},
		{"flat", 10, 1, ""},
		{"readings/", 3 * prefixSamples, 1, "readings/"},
		{"images/", 20, 60_000, "images/"},
		{"sounds/", 20, 60_000, ""},
	} {
		for i := range step.count {
			l.do(Put(fmt.Sprint(step.prefix, i), make([]byte, step.bytes), nil))
		}
		if got := l.store.MainPrefix(); got != step.want {
			t.Errorf("after %q: %q, want %q", step.prefix, got, step.want)
		}
	}
}
