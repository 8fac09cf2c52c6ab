package stamp

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// house has three devices, whose answers take 100 ms.
type house struct {
	on    sync.Map // of *Keeper
	boots Clock
}

type link struct {
	*house
	self raft.NodeID
}

func (h *house) boot(id raft.NodeID) *Keeper {
	h.boots++
	began := time.Now()
	k := NewKeeper(h.boots, func() raft.Time { return raft.Time(time.Since(began).Milliseconds()) }, link{h, id})
	h.on.Store(id, k)
	return k
}

func (l link) Others(context.Context) []raft.NodeID {
	return slices.DeleteFunc([]raft.NodeID{"a", "b", "c"}, func(id raft.NodeID) bool { return id == l.self })
}

func (l link) Call(ctx context.Context, to raft.NodeID, question []byte) ([]byte, error) {
	k, on := l.on.Load(to)
	if !on {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer time.Sleep(100 * time.Millisecond)
	return k.(*Keeper).Serve(ctx, l.self, question)
}

func TestDeadlineOutlastsItsDeviceButNotAllDevices(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var h house
		a := h.boot("a")
		h.boot("b")
		end := time.Now().Add(time.Hour)
		deadline := a.Now().Add(3_600_000)
		check := func(k *Keeper, s Stamp, want bool) {
			t.Helper()
			if got, err := k.IsAhead(t.Context(), s); got != want || err != nil {
				t.Errorf("%v before the end, %v is ahead: %v, %v", time.Until(end), s, got, err)
			}
		}
		a.Share(t.Context())
		var last *Keeper
		for _, id := range []raft.NodeID{"a", "c", "b", "a"} {
			last = h.boot(id)
			last.Follow(t.Context(), deadline.Clock)
			time.Sleep(time.Minute)
		}
		time.Sleep(time.Until(end) - 2*time.Second)
		check(last, deadline, true)
		time.Sleep(time.Until(end))
		check(last, deadline, false)

		h.on.Clear()
		h.boot("a")
		check(h.boot("b"), deadline.Add(1<<40), false)
	})
}

func TestBookAllowsForDriftAndForgetsTheOldest(t *testing.T) {
	const day = 86_400_000
	b := NewBook(1 << 20)
	for c := range Clock(maxClocks + 1) {
		b.Learn([]Stamp{{Clock: c + 1}}, raft.Time(c))
	}
	if _, known := b.Latest(1, day); known {
		t.Error("the oldest clock is still known")
	}
	// driftShare allows for 17.28 s of drift in a day.
	if b.IsAhead(Stamp{2, day + 17_000}, day) || !b.IsAhead(Stamp{2, day + 18_000}, day) {
		t.Error(b.Latest(2, day))
	}
}
