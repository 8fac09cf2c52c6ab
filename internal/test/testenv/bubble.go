package testenv

import (
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

// Bubble is synctest.Test with a limit of one day of simulated time. synctest reports a deadlock only if no timer is
// left, so beside any periodic work a wait that never ends would spin until the timeout of go test.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	BubbleFor(t, 24*time.Hour, test)
}

// BubbleFor is Bubble with another limit.
func BubbleFor(t *testing.T, limit time.Duration, test func(*testing.T)) {
	t.Helper()
	BubbleAt(t, time.Time{}, limit, test)
}

// BubbleAt first advances the clock to start, and counts the limit from there. At the limit it panics, because
// nothing else ends a blocked test.
func BubbleAt(t *testing.T, start time.Time, limit time.Duration, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		watchdog := time.AfterFunc(limit, func() {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("%s still runs after %v of simulated time; go test -v shows its earlier errors", t.Name(), limit))
		})
		t.Cleanup(func() { watchdog.Stop() }) // it runs last, so the limit covers the other cleanups
		test(t)
	})
}
