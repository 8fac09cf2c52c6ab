package replicated

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// retryPause is the wait for an agent that is away or has no leader.
const retryPause = 200 * time.Millisecond

// The waits before a checkpoint is offered again to a cluster without room. Each offer may write to the cards.
const (
	firstRoomPause = time.Second
	lastRoomPause  = time.Minute
)

func lacksRoom(err error) bool {
	code := client.Code(err)
	return code == api.CodeLogFull || code == api.CodeDiskFull || code == api.CodeStateFull
}

// checkpoint is a state that is to be stored.
type checkpoint struct {
	at    api.Position
	state []byte
}

// persist repeats a call until it succeeds, fails for good, or ctx ends.
func persist(ctx context.Context, call func() error) error {
	for {
		err := call()
		if !client.IsTransient(err) && !client.IsUnreachable(err) {
			return err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

func (o *Object) open(ctx context.Context) error {
	_, err := o.agent.OpenObject(ctx, o.name, cmp.Or(o.options.Encoding, "go"), o.machine.newest)
	if client.Code(err) == api.CodeWrongVersion {
		return fmt.Errorf("%w: %w", ErrOutdated, err)
	}
	return err
}

// follow applies the stream. Only its goroutine changes the machine.
func (o *Object) follow(ctx context.Context) error {
	m := &o.machine
	return persist(ctx, func() error {
		m.pieces = nil
		return o.agent.WatchObject(ctx, o.name, m.at, func(e api.ObjectEvent) error {
			if e.Kind == api.KindCurrent && m.version < m.newest { // a restore has brought back an earlier version
				if err := o.open(ctx); err != nil {
					return err
				}
			}
			applied, err := o.take(e)
			if applied != nil && o.options.OnCommand != nil {
				o.options.OnCommand(*applied)
			}
			return err
		})
	})
}

func (o *Object) take(e api.ObjectEvent) (*Applied, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := &o.machine
	applied, err := m.take(e)
	if err != nil {
		o.stop(err) // under mu, so that nobody reads a half-changed App
		return nil, err
	}
	if applied != nil && o.callers > 0 {
		o.results[m.at] = applied.Result
		delete(o.results, api.Position{Lineage: m.at.Lineage, Number: m.at.Number - maxResults})
	}
	if e.Due && m.version == m.newest { // other code may encode an old state otherwise
		o.unsent = &checkpoint{m.at, m.app.Snapshot()}
	}
	o.wake()
	return applied, nil
}

// store sends the newest checkpoint that is due.
func (o *Object) store(ctx context.Context) error {
	for pause := firstRoomPause; ; {
		var c *checkpoint
		if err := o.await(ctx, func() bool { c = o.unsent; return c != nil }); err != nil {
			return err
		}
		err := persist(ctx, func() error { return o.agent.StoreCheckpoint(ctx, o.name, c.at, c.state) })
		if err != nil && ctx.Err() == nil && client.Code(err) != api.CodeUnknownPosition {
			o.options.Report(fmt.Errorf("store the checkpoint of %s with %d bytes: %w", o.name, len(c.state), err))
		}
		o.mu.Lock()
		o.noRoom = lacksRoom(err)
		if o.unsent == c && !o.noRoom { // an object whose commands are at their limit gets no later checkpoint
			o.unsent = nil
		}
		o.wake()
		o.mu.Unlock()
		if !lacksRoom(err) {
			pause = firstRoomPause
			continue
		}
		select {
		case <-time.After(pause):
			pause = min(2*pause, lastRoomPause)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
