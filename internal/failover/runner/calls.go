package runner

import (
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Pin is the durable memory of a pinned lock. Package app/lock has the protocol. Any goroutine may call
// the methods.
type Pin interface {
	// Wanted reports whether the lock is to be pinned to this device.
	Wanted() bool
	// Stored returns the zero Lock if there is no pin.
	Stored() (api.Lock, bool)
	// Store and Forget return when the change is durable.
	Store(api.Lock) error
	Forget() error
}

func reply(err error) lease.Reply { return lease.Reply{Err: err, Code: client.Code(err)} }

func (o Options) eligible() error {
	if o.Eligible == nil {
		return nil
	}
	return o.Eligible()
}

func (o Options) revision() string {
	if o.Revision == nil {
		return ""
	}
	return o.Revision()
}

func (o Options) alone() api.Lock {
	if o.Alone == nil {
		return api.Lock{}
	}
	return o.Alone()
}

// survey collects what decides whether, and in which order, this device calls for the lock.
func (o Options) survey(ctx context.Context, a lease.Survey) (s lease.Surveyed) {
	if s.Alone = o.alone(); s.Alone.Token != 0 {
		return s
	}
	if s.Ineligible = o.eligible(); s.Ineligible != nil {
		return s
	}
	if s.DataID, s.NoData = o.admitData(ctx, duration(a.Wait)); s.NoData != nil {
		return s
	}
	s.Revision = o.revision()
	if a.Failed {
		s.Recovered = o.inCluster(ctx).Recovered
	} else if o.WorkedLast != nil && o.WorkedLast() {
		// Without a failure this device has no precedence: the program may have worked elsewhere while it was off.
		s.Fallback = o.inCluster(ctx).State == api.ServiceFailing
	}
	if s.Last = o.Last != nil && o.Last(); !s.Last {
		s.Preferred, s.PreferErr = o.preference(ctx)
	}
	return s
}

func (o Options) inCluster(ctx context.Context) api.Service {
	status, _ := o.Agent.Status(ctx) // the call for the lock reports an agent that is away
	found, _ := service.Find(status.Services, o.Name)
	return found
}

// preference returns an error if the preferred device is not exactly one member.
func (o Options) preference(ctx context.Context) (lease.Preference, error) {
	if o.Returns != nil && o.Returns() {
		status, _ := o.Agent.Status(ctx) // the call for the lock reports an agent that is away
		if found, _ := service.Find(status.Services, o.Name); service.MayTakeBack(found, status.Node.ID) {
			return lease.Here, nil
		}
	}
	if o.Prefer == "" {
		return lease.Anywhere, nil
	}
	members, err := o.Agent.Members(ctx)
	if client.Code(err) == api.CodeForbidden { // a limited socket
		return lease.Anywhere, err
	}
	if err != nil {
		return lease.Anywhere, nil // the call for the lock reports an agent that is away
	}
	preferred, err := service.PickMember(members.Members, o.Prefer)
	if err != nil {
		return lease.Elsewhere, err
	}
	if !preferred.Self {
		return lease.Elsewhere, nil
	}
	return lease.Here, nil
}

func (o Options) acquire(ctx context.Context, a lease.Acquire) lease.Acquired {
	wanted := client.AcquireOptions{TTL: o.TTL, Wait: duration(a.Wait), Address: o.addressText(), Priority: a.Priority, Every: o.Every, DataID: a.DataID}
	var obstacle error
	if o.Lease != nil {
		wanted.Lease, obstacle = o.Lease()
	}
	held, err := o.Agent.AcquireLock(ctx, o.Name, wanted)
	if obstacle != nil {
		held.NoLease = obstacle.Error()
	}
	return lease.Acquired{Reply: reply(err), Lock: held, Unreachable: client.IsUnreachable(err)}
}

func (o Options) renew(ctx context.Context, token uint64, r lease.Renew) lease.Renewed {
	if o.alone().Token != 0 {
		return lease.Renewed{Alone: true}
	}
	ctx, cancel := context.WithTimeout(ctx, duration(r.Timeout))
	defer cancel()
	call := o.Agent.RenewLock
	if r.Late {
		call = o.Agent.RenewLockLate
	}
	held, err := call(ctx, o.Name, token)
	renewed := lease.Renewed{Reply: reply(err), Lock: held, PinWanted: o.Pin != nil && o.Pin.Wanted()}
	renewed.Freeze = o.Freezes != nil && o.Freezes()
	if o.Data != nil {
		if err == nil {
			renewed.Reply = reply(o.Data.Overdue())
		}
		renewed.DataFailure = o.Data.Failed()
	}
	return renewed
}

func (o Options) pin(ctx context.Context, p lease.Pin) lease.Pinned {
	if p.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, duration(p.Timeout))
		defer cancel()
	}
	_, err := o.Agent.PinLock(ctx, o.Name, p.Token)
	return lease.Pinned{Reply: reply(err)}
}

// recordRun tells all devices that a job has ended.
func (o Options) recordRun(took time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), recordTimeout)
	defer cancel()
	err := o.Agent.StartOnce(ctx, o.Name, untilNextRun(o.Every, time.Since(o.Called)-took, took))
	if client.Code(err) == api.CodeRanLately { // the caller would take that code for a skipped run
		return errors.New("the job has run, and a call without --retry has also started it meanwhile")
	}
	return err
}

func (o Options) releaseLock(ctx context.Context, r lease.Release) error {
	if !r.Once {
		return o.release(ctx, r.Token)
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	return o.Agent.ReleaseLock(ctx, o.Name, r.Token)
}
