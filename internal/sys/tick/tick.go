// Package tick lets the periodic work of all processes of a device happen at the same instants. On an idle
// device, a wake-up costs more than the work that follows it, and the agent can answer the calls of many
// services with one round of messages.
package tick

import "time"

// After is like time.After, but fires at the next multiple of period. That is never later than time.After,
// and may be at once. The wall clock, which all processes share, only picks the phase; the wait is monotonic.
func After(period time.Duration) <-chan time.Time {
	return time.After(untilNext(wallClock(), period))
}

// Within is like time.After, but a wait of a second or more ends early, at a whole second. It is for work
// that is too heavy for all services to do it at once.
func Within(d time.Duration) <-chan time.Time { return time.After(untilLastSecond(wallClock(), d)) }

func wallClock() time.Duration { return time.Duration(time.Now().UnixNano()) }

func untilLastSecond(now, d time.Duration) time.Duration {
	if d < time.Second {
		return d
	}
	return d - max((now+d)%time.Second, 0)
}

func untilNext(now, period time.Duration) time.Duration {
	if period <= 0 {
		return 0
	}
	return period - max(now%period, 0)
}
