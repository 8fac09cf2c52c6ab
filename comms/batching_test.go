package comms

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/udpcomms"
)

func TestBatchesPauseLongerAfterEachFailure(t *testing.T) {
	var b batching
	now := start
	sample := func(lost int) (pause time.Duration) {
		for i := range batchSample {
			b.record(i >= lost, now)
		}
		for ; !b.allowed(now); pause += time.Second {
			b.record(false, now) // a piece from before the pause
			now = now.Add(time.Second)
		}
		return pause
	}
	const all, half = batchSample, batchSample / 2
	// The pause starts at firstBatchPause, grows by batchBackoff up to maxBatchPause, and starts anew after a good
	// sample.
	for i, step := range []struct{ lost, seconds int }{
		{half, 0}, {half + 1, 2}, {all, 8}, {all, 32}, {all, 128}, {all, 512}, {all, 600}, {all, 600}, {0, 0}, {all, 2},
	} {
		if got := sample(step.lost); got != time.Duration(step.seconds)*time.Second {
			t.Fatalf("sample %d with %d lost pieces: a pause of %v, want %d s", i, step.lost, got, step.seconds)
		}
	}
}

// batchLoser loses each batch without an error.
type batchLoser struct {
	*udpcomms.Link
	lost atomic.Int64 // bytes
}

func (l *batchLoser) SendBatch(packets []byte, _ int, _ raft.NodeID, _ netip.AddrPort) (int, error) {
	l.lost.Add(int64(len(packets)))
	return len(packets), nil
}

func TestFlowPassesWhereBatchesAreLost(t *testing.T) {
	loser := &batchLoser{}
	a := listen(t, alice, func(s *setup) {
		s.wrap = func(socket *udpcomms.Link) Link {
			loser.Link = socket
			return loser
		}
	})
	b := listen(t, bob)
	introduce(t, a, b)
	b.repeatOffer(alice, time.Now()) // it arrives before the echo
	if _, err := a.Ping(t.Context(), bob, true); err != nil {
		t.Fatal(err)
	}
	const size = 500_000
	sent := large(alice, bob, size, 1)
	a.Send(sent)
	wantSame(t, receive(t, b), sent)
	if lost := loser.lost.Load(); lost == 0 || lost > size/2 {
		t.Errorf("%d bytes left in batches", lost)
	}

	if err := b.PingBatch(t.Context(), alice); err != nil {
		t.Errorf("in the sound direction: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), pingPause)
	defer cancel()
	if err := a.PingBatch(ctx, bob); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("in the faulty direction: %v", err)
	}
}
