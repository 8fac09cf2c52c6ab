package tick

import (
	"testing"
	"time"
)

func TestUntilNext(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ now, period, want time.Duration }{
		{now: 0, period: time.Second, want: time.Second},
		{now: 5001 * ms, period: time.Second, want: 999 * ms},
		{now: 5999 * ms, period: time.Second, want: ms},
		{now: 5999 * ms, period: 10 * time.Second, want: 4001 * ms},
		{now: -ms, period: time.Second, want: time.Second},
		{now: 5999 * ms, period: 0, want: 0},
		{now: 5999 * ms, period: -ms, want: 0},
	} {
		if got := untilNext(c.now, c.period); got != c.want {
			t.Errorf("at %v with a period of %v, the wait is %v, want %v", c.now, c.period, got, c.want)
		}
	}
}

func TestUntilLastSecond(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ now, d, want time.Duration }{
		{now: 5000 * ms, d: time.Second, want: time.Second},
		{now: 5003 * ms, d: 10 * time.Second, want: 9997 * ms},
		{now: 5700 * ms, d: 1500 * ms, want: 1300 * ms},
		{now: 5900 * ms, d: 250 * ms, want: 250 * ms},
	} {
		if got := untilLastSecond(c.now, c.d); got != c.want {
			t.Errorf("at %v, a wait of %v takes %v, want %v", c.now, c.d, got, c.want)
		}
	}
}
