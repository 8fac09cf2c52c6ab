package runner

import (
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
)

// prepare puts the data in place, if necessary. The lock is renewed meanwhile.
func (d *driver) prepare(p lease.Prepare) {
	if d.Data == nil || p.Again {
		d.answer(lease.Prepared{})
		return
	}
	token := d.held.Token
	d.beside(func(ctx context.Context) lease.Event {
		err := d.fetch(ctx, token, p)
		return lease.Prepared{Err: err, Yielded: errors.Is(err, takeover.ErrYield)}
	})
}

func (o Options) fetch(ctx context.Context, token uint64, p lease.Prepare) error {
	if data, ok := o.Data.(resumer); ok && p.Survivor {
		return data.Resume(ctx, token, p.Pinned)
	}
	return o.Data.Take(ctx, token, p.Pinned)
}
