package bridge

import (
	"io"
	"testing"
	"time"
)

func TestOnlyFrequentBreaksNeedAPerson(t *testing.T) {
	for every, want := range map[time.Duration]bool{time.Minute: true, 2 * time.Minute: false} {
		var l losses
		now := time.Now()
		for i := 1; i <= 3*maxBreaks; i++ {
			now = now.Add(every)
			l.addConnection(io.EOF, now)
			if got := l.text(now); (got != "") != (want && i >= maxBreaks) {
				t.Errorf("after %d breaks, one every %v: %q", i, every, got)
			}
		}
		if got := l.text(now.Add(lossShown)); got != "" {
			t.Errorf("long after the last break: %q", got)
		}
	}
}
