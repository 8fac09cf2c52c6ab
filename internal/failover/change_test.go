package failover

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"
)

func TestOneChangeAtATime(t *testing.T) {
	l := ChangeLock(filepath.Join(t.TempDir(), "lock"))
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	second := make(chan error)
	err := l.Hold(t.Context(), func() error {
		go func() { second <- l.Hold(t.Context(), func() error { return io.EOF }) }()
		if !l.Held() {
			t.Error("the lock is not held during a change")
		}
		return l.Hold(impatient, func() error { return nil })
	})
	if !errors.Is(err, errChanging) {
		t.Errorf("a change within a change: %v", err)
	}
	if err := <-second; !errors.Is(err, io.EOF) || l.Held() {
		t.Errorf("the change that waited: %v; the lock is still held: %t", err, l.Held())
	}
}
