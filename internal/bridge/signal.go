package bridge

import (
	"context"
	"time"
)

// signal tells one goroutine that something has happened since it last looked.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// set never blocks.
func (s signal) set() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// take clears the signal, and reports whether it was set.
func (s signal) take() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}

// await is take with a time to wait.
func (s signal) await(ctx context.Context, within time.Duration) (bool, error) {
	select {
	case <-s:
		return true, nil
	case <-time.After(within):
		return false, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}
