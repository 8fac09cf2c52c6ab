package lock

import (
	"maps"
	"slices"
	"time"
)

// waitsOn is the time after a call without success in which a program still counts as waiting. A
// wrapper calls again within a second.
const waitsOn = 3 * time.Second

// waits notes that a program of this device waits for a lock for a time from now on. 0 ends the wait.
func (a *Agent) waits(name string, d time.Duration) {
	if IsSession(name) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	_, known := a.waitsUntil[name]
	if !known {
		a.dropWaits()
	}
	if known || len(a.waitsUntil) < MaxLocksAt(KnownLevel()) {
		a.waitsUntil[name] = time.Now().Add(d)
	}
}

// dropWaits removes the locks for which no program waits any more. The caller holds mu.
func (a *Agent) dropWaits() {
	now := time.Now()
	maps.DeleteFunc(a.waitsUntil, func(_ string, until time.Time) bool { return !now.Before(until) })
}

// Waiting returns the names of the locks for which programs of this device wait, in order.
func (a *Agent) Waiting() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dropWaits()
	return slices.Sorted(maps.Keys(a.waitsUntil))
}

// contended reports whether another program may be waiting for a lock. Taking it at once would starve that one.
func (a *Agent) contended(name string) bool {
	if a.Contended == nil || a.Contended(name) {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Now().Before(a.waitsUntil[name])
}
