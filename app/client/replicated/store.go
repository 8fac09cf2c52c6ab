package replicated

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// The waits before a checkpoint is offered again to a cluster without room. Each offer may write to the cards.
const (
	firstRoomPause = time.Second
	lastRoomPause  = time.Minute
)

func lacksRoom(err error) bool {
	code := client.Code(err)
	return code == api.CodeLogFull || code == api.CodeDiskFull || code == api.CodeStateFull
}

// isStored reports whether no checkpoint is waiting to be sent. The caller holds mu.
func (o *Object) isStored() bool { return o.ledger.unsent == nil || o.noRoom || o.sealed.Number != 0 }

// store sends the newest checkpoint that is due, unless a seal may yet show that the replay went wrong.
func (o *Object) store(ctx context.Context) error {
	for pause := firstRoomPause; ; {
		var c *checkpoint
		if err := o.await(ctx, func() bool { c = o.ledger.unsent; return c != nil && o.sealed.Number == 0 }); err != nil {
			return err
		}
		err := persist(ctx, func() error { return o.agent.StoreCheckpoint(ctx, o.name, c.at, c.state) })
		if err != nil && ctx.Err() == nil && client.Code(err) != api.CodeUnknownPosition {
			o.report(fmt.Errorf("store the checkpoint of %s with %d bytes: %w", o.name, len(c.state), err))
		}
		o.mu.Lock()
		o.noRoom = lacksRoom(err)
		if o.ledger.unsent == c && !o.noRoom { // an object whose commands are at their limit gets no later checkpoint
			o.ledger.unsent = nil
		}
		o.wake()
		o.mu.Unlock()
		if !lacksRoom(err) {
			pause = firstRoomPause
			continue
		}
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
		pause = min(2*pause, lastRoomPause)
	}
}
