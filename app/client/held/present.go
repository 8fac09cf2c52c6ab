package held

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// Present keeps a key in the cluster until ctx ends, and then returns nil. The key expires when this program dies, or
// is cut off from the quorum for a TTL. Present puts it again whenever it is missing, and otherwise writes nothing.
func Present(ctx context.Context, agent *client.Client, key string, value []byte, opts Options) error {
	return opts.inSessions(ctx, agent, func(ctx context.Context, s *session) error {
		bound := agent.WithFence(client.Fence{Lock: s.Name, Token: s.Token, Ephemeral: true})
		for ctx.Err() == nil {
			err := opts.persist(ctx, func() error {
				_, err := bound.Put(ctx, key, value, client.PutOptions{})
				return err
			})
			if err != nil {
				return fmt.Errorf("put the key: %w", err)
			}
			s.awaitMissing(ctx, key)
		}
		return nil
	})
}

// awaitMissing looks after each renewal, when the state of this device is new. A second copy of the program takes
// the key over, and then takes it along when it ends.
func (s *session) awaitMissing(ctx context.Context, key string) {
	for {
		select {
		case <-s.nextRenewal():
		case <-ctx.Done():
			return
		}
		if _, err := s.agent.Get(ctx, key, client.GetOptions{Stale: true}); client.Code(err) == api.CodeNotFound {
			return
		}
	}
}
