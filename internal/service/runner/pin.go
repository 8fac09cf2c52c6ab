package runner

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

// resumeTTLs is the number of TTLs for which a device with a stored pin asks the cluster before it
// starts alone. A person may have removed the pin by force while the device was off.
const resumeTTLs = 2

// Pin is the durable memory of a pinned lock. Package app/lock has the protocol. Any goroutine may call
// the methods.
type Pin interface {
	// Wanted reports whether the lock is to be pinned to this device.
	Wanted() bool
	Stored() (api.Lock, bool)
	// Store and Forget return when the change is durable.
	Store(api.Lock) error
	Forget() error
}

func (o Options) storedPin() (api.Lock, bool) {
	if o.Pin == nil {
		return api.Lock{}, false
	}
	return o.Pin.Stored()
}

// pinLost reports whether the answer to PinLock says that the pin is gone for good.
func pinLost(err error) bool {
	return client.Code(err) == api.CodeLockLost || client.Code(err) == api.CodeRemoved
}

// resumeOrAcquire returns the lock that is pinned to this device, or waits for the lock.
func (o Options) resumeOrAcquire(ctx context.Context, h *history) (asked raft.Time, held api.Lock, err error) {
	held, pinned := o.storedPin()
	if !pinned {
		return o.acquire(ctx, h)
	}
	asking, cancel := context.WithTimeout(ctx, resumeTTLs*time.Duration(held.TTLMS)*time.Millisecond)
	defer cancel()
	for asking.Err() == nil {
		if _, err = o.Agent.PinLock(asking, o.Name, held.Token); err == nil {
			break
		}
		if pinLost(err) {
			if err := o.Pin.Forget(); err != nil {
				return 0, held, err
			}
			return o.acquire(ctx, h)
		}
		select {
		case <-time.After(retryAfter):
		case <-asking.Done():
		}
	}
	return now(), held, ctx.Err()
}

// pinning pins and unpins the lock of one session. It has its own goroutine, because a flush of the card
// must not delay a renewal.
type pinning struct {
	Options
	held api.Lock
	// relied is true while the pin stands in for renewals.
	relied  atomic.Bool
	renewed chan answer // the renewals that the cluster has confirmed
	stop    func()
}

func (o Options) keepPin(ctx context.Context, held api.Lock) *pinning {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	p := &pinning{Options: o, held: held, renewed: make(chan answer, 1), stop: func() {
		cancel()
		<-ended
	}}
	_, pinned := o.storedPin()
	p.relied.Store(pinned)
	go func() {
		defer close(ended)
		if o.Pin != nil {
			p.run(ctx)
		}
	}()
	return p
}

// amend turns a failed renewal of a pinned lock into a success. So guard, watchdog and address keep their
// deadlines, and need not know of pins.
func (p *pinning) amend(ctx context.Context, a answer) answer {
	if a.err == nil {
		select {
		case p.renewed <- a:
		default:
		}
		return a
	}
	if p.relied.Load() && pinLost(a.err) {
		// The answer may only mean that the cluster has not heard of this boot yet.
		if _, err := p.Agent.PinLock(ctx, p.Name, p.held.Token); pinLost(err) {
			p.relied.Store(false)
		}
	}
	if at := now(); p.relied.Load() {
		return answer{asked: at}
	}
	return a
}

func (p *pinning) run(ctx context.Context) {
	var givenUp raft.Time
	for {
		var a answer
		select {
		case a = <-p.renewed:
		case <-ctx.Done():
			return
		}
		var err error
		switch wanted, relied := p.Pin.Wanted(), p.relied.Load(); {
		case wanted && !relied:
			err = p.pin(ctx)
		case !wanted && relied:
			if err = p.Pin.Forget(); err == nil {
				p.relied.Store(false)
				givenUp = now()
			}
		case !wanted && a.lock.Pin != 0 && a.asked > givenUp:
			// A Store that failed may still have reached the card.
			if err = p.Pin.Forget(); err == nil {
				err = p.Agent.UnpinLock(ctx, p.Name, a.lock.Pin, false)
			}
		}
		if err != nil && ctx.Err() == nil {
			p.Log("the pin is not changed yet: %v", err)
		}
	}
}

func (p *pinning) pin(ctx context.Context) error {
	if _, err := p.Agent.PinLock(ctx, p.Name, p.held.Token); err != nil {
		return err
	}
	if err := p.Pin.Store(p.held); err != nil {
		return err
	}
	p.relied.Store(true)
	return nil
}
