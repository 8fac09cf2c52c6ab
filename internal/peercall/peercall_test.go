package peercall

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// connect returns a caller "a" and its peer "b". The network between them drops the posts for which
// lose returns true, and acknowledges none.
func connect(t *testing.T, handler Handler, lose func() bool) *Endpoint {
	a, _ := connectBy(t, handler, func(_ frame, deliver func()) bool {
		if !lose() {
			deliver()
		}
		return false
	})
	return a
}

// connectBy leaves each post to carry, which returns its receipt.
func connectBy(t *testing.T, handler Handler, carry func(f frame, deliver func()) bool) (a, b *Endpoint) {
	post := func(from raft.NodeID, to **Endpoint) Post {
		return func(_ raft.NodeID, head, body []byte) <-chan bool {
			data := slices.Concat(head, body)
			f, _ := decode(data)
			receipt := make(chan bool, 1)
			go func() { receipt <- carry(f, func() { (*to).Receive(from, data) }) }()
			return receipt
		}
	}
	a = New(post("a", &b), nil)
	b = New(post("b", &a), map[string]Handler{"echo": handler})
	go b.Run(t.Context())
	return a, b
}

func echo(_ context.Context, from raft.NodeID, request []byte) ([]byte, error) {
	return append([]byte(from), request...), nil
}

func never() bool { return false }

func TestCallSurvivesLostRequestsAndAnswers(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var posts atomic.Int32
		a := connect(t, echo, func() bool { n := posts.Add(1); return n == 1 || n == 3 })
		if got, err := a.Call(t.Context(), "b", "echo", []byte("!")); string(got) != "a!" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestSlowHandlerRunsOnce(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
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

func TestRequestIsSentOnceOverASlowLinkToASlowHandler(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var requests atomic.Int32
		a, _ := connectBy(t, func(context.Context, raft.NodeID, []byte) ([]byte, error) {
			time.Sleep(20 * time.Second)
			return nil, nil
		}, func(f frame, deliver func()) bool {
			if f.kind == kindRequest {
				requests.Add(1)
			}
			if f.kind == kindRequest || f.kind == kindAnswer {
				time.Sleep(10 * time.Second)
			}
			deliver()
			return true
		})
		if _, err := a.Call(t.Context(), "b", "echo", nil); err != nil || requests.Load() != 1 {
			t.Errorf("%v after %d requests", err, requests.Load())
		}
	})
}

// The other device acknowledges a request and then restarts.
func TestForgottenRequestIsRepeated(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var requests atomic.Int32
		a, _ := connectBy(t, echo, func(f frame, deliver func()) bool {
			if f.kind != kindRequest || requests.Add(1) > 1 {
				deliver()
			}
			return true
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := a.Call(ctx, "b", "echo", nil); err != nil || requests.Load() != 2 {
			t.Errorf("%v after %d requests", err, requests.Load())
		}
	})
}

func TestLargeRequestsLeaveRoomForSmallOnes(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const size = 128 << 10
		var large atomic.Int32
		a := connect(t, func(ctx context.Context, _ raft.NodeID, request []byte) ([]byte, error) {
			if len(request) == size {
				large.Add(1)
				<-ctx.Done()
			}
			return nil, nil
		}, never)
		ctx, cancel := context.WithTimeout(t.Context(), firstPause/2)
		defer cancel()
		for range 100 {
			go a.Call(ctx, "b", "echo", make([]byte, size))
		}
		synctest.Wait()
		if _, err := a.Call(ctx, "b", "echo", nil); err != nil || large.Load() != maxServedBytes/size {
			t.Errorf("%v beside %d large requests", err, large.Load())
		}
	})
}

func TestFailures(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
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
	if got := (frame{kindRequest, 0x102, "echo", []byte("!")}).head(); string(got) != golden {
		t.Errorf("%q", got)
	}
	for n := range len(golden) {
		if _, ok := decode([]byte(golden[:n])); ok {
			t.Errorf("the first %d bytes pass for a frame", n)
		}
	}
}

// The answer to a request may arrive before its ack, and the request may then be sent once more.
func TestRequestUnderWayIsNotRecycled(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const length = 100 << 10
		a, _ := connectBy(t, echo, func(f frame, deliver func()) bool {
			deliver()
			if f.kind == kindRequest {
				<-t.Context().Done()
			}
			return true
		})
		body := make([]byte, length)
		if _, err := a.Call(t.Context(), "b", "echo", body); err != nil {
			t.Fatal(err)
		}
		if next := bulk.Get(length); &next[0] == &body[0] {
			t.Error("the next call gets the buffer of a post that is under way")
		}
	})
}
