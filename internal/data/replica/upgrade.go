package replica

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// A holder of release 0.4 relies on the other devices for the blocks of its restore points that its program has
// overwritten. So this device answers such holders, and fetches what its own points from that time still lack.

// The pause between two attempts doubles up to lastFetchPause. They take one part in fetchShare of the time at most.
const (
	lastFetchPause = 30 * time.Second
	fetchShare     = 20
)

func (r *Replica) findBlocks(ctx context.Context, _ string, wants undochain.Wants) (blocks [][]byte, err error) {
	err = r.withStoreMetadata(ctx, func(ctx context.Context, s *store.Store) error {
		blocks, err = s.Find(ctx, wants)
		return err
	})
	return blocks, err
}

// completeOlder ends when those points stand alone, or have expired.
func (r *Replica) completeOlder(ctx context.Context) {
	began := time.Now()
	for rest := time.Second; ctx.Err() == nil; rest = min(2*rest, lastFetchPause) {
		clock.Sleep(ctx, max(rest, fetchShare*time.Since(began)))
		began = time.Now()
		var wants undochain.Wants
		err := r.withStoreMetadata(ctx, func(ctx context.Context, s *store.Store) (err error) {
			wants, err = s.Wanted(ctx)
			return err
		})
		if err == nil && wants.Lineage == "" {
			return
		}
		copies, _ := devicesOf(ctx, r.Agent, r.Name) // after any error, the next attempt asks again
		for _, c := range copies {
			if c.Error == "" {
				_ = wants.Fetch(func(part undochain.Wants) ([][]byte, error) {
					ctx, cancel := context.WithTimeout(ctx, callTimeout)
					defer cancel()
					return call[[][]byte](ctx, r.Agent, r.Name, topicBlocks, c.Device, part)
				}, func(blocks [][]byte) error {
					return r.withStoreMetadata(ctx, func(_ context.Context, s *store.Store) error { return s.Supply(wants.Lineage, blocks) })
				})
			}
		}
	}
}
