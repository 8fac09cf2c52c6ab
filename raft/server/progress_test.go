package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A slow disk shows as a long write, while the loop still runs. If the loop
// hangs, Status does not return.
func TestProgress(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		hang := make(chan struct{})
		w := start(t, 1)
		d := w.devices[0]
		writing := func() time.Duration {
			t.Helper()
			return w.status(d).Writing
		}
		synctest.Wait()
		if d := writing(); d != 0 {
			t.Errorf("nothing is written, for %v", d)
		}
		d.card.set(time.Minute, nil)
		go func() { _, _ = d.Propose(t.Context(), []byte("slow")) }()
		<-time.After(45 * time.Second)
		if d := writing(); d < 44*time.Second || d > 45*time.Second {
			t.Errorf("after 45 s a write lasts %v", d)
		}
		<-time.After(30 * time.Second)
		if d := writing(); d != 0 {
			t.Errorf("the write has ended, and lasts %v", d)
		}

		go func() { _ = d.do(t.Context(), func() { <-hang }) }()
		synctest.Wait()
		returned := make(chan struct{})
		go func() { _, _ = d.Status(t.Context()); close(returned) }()
		<-time.After(time.Hour)
		select {
		case <-returned:
			t.Error("the loop hangs, and Status returned")
		default:
		}
		close(hang)
		<-returned
		w.haltAll()
	})
}
