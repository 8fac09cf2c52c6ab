package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
)

// saveTimeout is the limit of the last save. The lock is not renewed meanwhile. The
// default TTL is longer, and a save after the loss of the lock has no effect.
const saveTimeout = 5 * time.Second

// prepare puts the files and the data in place, if necessary. The lock is renewed meanwhile.
func (d *driver) prepare(p lease.Prepare) {
	if (d.Files == nil && d.Data == nil) || (p.Again && !d.filesOutdated(d.calls)) {
		d.answer(lease.Prepared{})
		return
	}
	token := d.held.Token
	d.beside(func(ctx context.Context) lease.Event {
		err := d.fetch(ctx, token, p)
		d.followFiles(ctx, err)
		return lease.Prepared{Err: err, Yielded: errors.Is(err, takeover.ErrYield)}
	})
}

func (o Options) fetch(ctx context.Context, token uint64, p lease.Prepare) (err error) {
	if data, ok := o.Data.(resumer); ok && p.Survivor {
		return data.Resume(ctx, token, p.Pinned)
	}
	if o.Files != nil {
		err = o.Files.Fetch(ctx, token)
	}
	if o.Data != nil && err == nil {
		err = o.Data.Take(ctx, token, p.Pinned)
	}
	return err
}

// filesOutdated reports whether the files must be fetched again before the program restarts.
func (o Options) filesOutdated(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, retryAfter)
	defer cancel()
	files, ok := o.Files.(interface{ Outdated(context.Context) bool })
	return ok && files.Outdated(ctx)
}

// followFiles hands the lock over if the error of Fetch names another device that has the files.
func (o Options) followFiles(ctx context.Context, err error) {
	var refused interface{ Holder() string }
	if !o.Restart || !errors.As(err, &refused) {
		return
	}
	members, err := o.Agent.Members(ctx)
	canRun := func(m api.Member) bool { return m.ID == refused.Holder() && !m.Self && m.State == api.MemberAlive }
	if err == nil && slices.ContainsFunc(members.Members, canRun) {
		_, _ = o.Agent.MoveLock(ctx, o.Name, refused.Holder()) // the next attempt to start asks again
	}
}

// saveFiles saves the files after the end of the program.
func (o Options) saveFiles() {
	if o.Files == nil {
		return
	}
	ctx, stop := context.WithTimeout(context.Background(), saveTimeout)
	defer stop()
	o.Files.Save(ctx)
}
