package compose

import (
	"strconv"
	"testing"
	"time"
)

func TestWhichMissedOneOffsCount(t *testing.T) {
	const accepted = 10
	// Each letter is a start: o of a one-off, p of a part. The first one is at the second first.
	for what, c := range map[string]struct {
		starts string
		first  int64
		want   string
	}{
		"after the last start":     {"poo", accepted + 1, "12"},
		"a rollback has followed":  {"pop", accepted + 1, ""},
		"`service add` came later": {"oo", accepted, "1"},
	} {
		var log []event
		for i, kind := range c.starts {
			e := event{TimeNano: time.Unix(c.first+int64(i), 0).UnixNano()}
			e.Actor.ID = strconv.Itoa(i)
			e.Actor.Attributes = map[string]string{labelOneOff: map[rune]string{'o': "True", 'p': "False"}[kind]}
			log = append(log, e)
		}
		var got string
		for _, oneOff := range lastOneOffs(log, time.Unix(accepted, 0)) {
			got += oneOff.ID
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", what, got, c.want)
		}
	}
}
