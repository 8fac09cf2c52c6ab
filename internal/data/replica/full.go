package replica

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
)

const (
	// roomEvery is the pause between two looks at the free space of a holder.
	roomEvery = 5 * time.Second
	// fullLooks must find the disk full in a row, so that a program can remove a temporary file first.
	fullLooks = 2
)

// keepRoom moves the program to a standby with room, when the disk of this device is full. It cannot come back
// meanwhile, because such a device is not ready while another one holds the lock.
func (r *Replica) keepRoom(ctx context.Context, t *tenure) {
	for looks := 0; ctx.Err() == nil; idle(ctx, roomEvery, nil) {
		full := r.Space() == store.Full
		if v, _ := r.look(); v.full != full {
			r.update(func(v *view) { v.full = full })
		}
		if looks++; !full {
			looks = 0
		}
		if looks >= fullLooks && r.Move != nil {
			r.moveToRoom(ctx, t)
		}
	}
}

func (r *Replica) moveToRoom(ctx context.Context, t *tenure) {
	var others []string
	t.locked(func() {
		others = slices.DeleteFunc(slices.Clone(t.set.Current), func(device string) bool { return device == t.set.Device })
	})
	for _, device := range others {
		if r.offerTo(ctx, device) {
			r.Log("the disk is full, so the program moves to a standby with room")
			return
		}
	}
}

// offerTo reports whether a device has room, and is to get the lock. After an error, the next look asks again.
func (r *Replica) offerTo(ctx context.Context, device string) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	d, err := call[Description](ctx, r.Agent, r.Name, topicDescribe, device, describeRequest{Takeover: true, Room: true})
	return err == nil && d.Roomy && d.Fitness == takeover.Fit && r.Move(ctx, device) == nil
}
