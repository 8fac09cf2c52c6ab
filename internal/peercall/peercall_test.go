package peercall

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// connect returns a caller "a" and its peer "b". The network between them drops the posts for which
// lose returns true.
func connect(t *testing.T, handler Handler, lose func() bool) *Endpoint {
	var a, b *Endpoint
	a = New(func(_ raft.NodeID, data []byte) {
		if !lose() {
			b.Receive("a", data)
		}
	}, nil)
	b = New(func(_ raft.NodeID, data []byte) {
		if !lose() {
			a.Receive("b", data)
		}
	}, map[string]Handler{"echo": handler})
	go b.Run(t.Context())
	return a
}

func echo(_ context.Context, from raft.NodeID, request []byte) ([]byte, error) {
	return append([]byte(from), request...), nil
}

func never() bool { return false }

func TestCallSurvivesLostRequestsAndAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var posts atomic.Int32
		a := connect(t, echo, func() bool { n := posts.Add(1); return n == 1 || n == 3 })
		if got, err := a.Call(t.Context(), "b", "echo", []byte("!")); string(got) != "a!" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestSlowHandlerRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		a := connect(t, func(context.Context, raft.NodeID, []byte) ([]byte, error) {
			runs.Add(1)
			time.Sleep(20 * time.Second)
			return nil, errors.New("no journal")
		}, never)
		if _, err := a.Call(t.Context(), "b", "echo", nil); err == nil || err.Error() != "no journal" || runs.Load() != 1 {
			t.Errorf("%v after %d runs", err, runs.Load())
		}
	})
}

func TestFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := connect(t, echo, never)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := a.Call(ctx, "b", "new", nil); err == nil || !strings.Contains(err.Error(), "upgrade") {
			t.Errorf("an unknown topic: %v", err)
		}
		if _, err := a.Call(ctx, "b", "echo", make([]byte, MaxBody)); err == nil || !strings.Contains(err.Error(), "limit") {
			t.Errorf("an answer that is too large: %v", err)
		}
		if _, err := a.Call(ctx, "c", "echo", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("b answered a call to c: %v", err)
		}
	})
}

func TestFrameFormat(t *testing.T) {
	const golden = "\x01\x00\x00\x00\x00\x00\x00\x01\x02\x04echo"
	if got := (frame{kindRequest, 0x102, "echo", []byte("!")}).encode(); string(got) != golden+"!" {
		t.Errorf("%q", got)
	}
	for n := range len(golden) {
		if _, ok := decode([]byte(golden[:n])); ok {
			t.Errorf("the first %d bytes pass for a frame", n)
		}
	}
}
