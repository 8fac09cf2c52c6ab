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
	leaving := ctx
	return opts.inSessions(ctx, agent, func(ctx context.Context, s *session) error {
		bound := agent.WithFence(client.Fence{Lock: s.Name, Token: s.Token, Ephemeral: true})
		err := opts.persist(ctx, func() error {
			_, err := bound.Put(ctx, key, value, client.PutOptions{})
			return err
		})
		if err != nil {
			return fmt.Errorf("put the key: %w", err)
		}
		defer func() {
			if leaving.Err() != nil {
				removeUnbound(context.WithoutCancel(ctx), agent, key)
			}
		}()
		for err == nil {
			select {
			case <-s.nextRenewal(): // the state of this device is new now
				err = opts.persist(ctx, func() error { return reclaim(ctx, bound, key, value) })
			case <-ctx.Done():
				return nil
			}
		}
		return fmt.Errorf("put the key again: %w", err)
	})
}

// reclaim makes a key ephemeral again. A second copy of the program takes the key along when it ends, and the next
// plain put would leave a permanent one.
func reclaim(ctx context.Context, bound *client.Client, key string, first []byte) error {
	got, err := bound.Get(ctx, key, client.GetOptions{Stale: true})
	switch {
	case client.Code(err) == api.CodeNotFound:
		got.Value = first
	case client.Code(err) == api.CodeForbidden, got.Ephemeral:
		return nil
	case err != nil:
		return err
	}
	_, err = bound.Put(ctx, key, got.Value, client.PutOptions{IfIndex: &got.Index})
	if client.Code(err) == api.CodeCompareFailed {
		return nil // the next renewal looks at the newer value
	}
	return err
}

// removeUnbound removes a key that a plain put has made since the last look, because it would outlast the session.
// The put may have come through another device, so the read is not stale.
func removeUnbound(ctx context.Context, agent *client.Client, key string) {
	ctx, cancel := context.WithTimeout(ctx, lastWord)
	defer cancel()
	got, err := agent.Get(ctx, key, client.GetOptions{})
	if err != nil || got.Ephemeral {
		return
	}
	_, _ = agent.Delete(ctx, key, client.DeleteOptions{IfIndex: &got.Index}) // a program that leaves cannot wait for more
}
