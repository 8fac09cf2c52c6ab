// Package wakeup tells a goroutine that something has happened since it last looked.
package wakeup

// Signal is a channel from which one goroutine receives. Several events in a row may wake it once.
type Signal chan struct{}

// New returns a Signal without an event.
func New() Signal { return make(Signal, 1) }

// Wake notes an event. It never blocks.
func (s Signal) Wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Take clears the Signal, and reports whether it had an event. It never blocks.
func (s Signal) Take() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}
