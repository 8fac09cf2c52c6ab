package lock

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// A device waits for a random time before it takes a free lock that others may want: at most a tenth
	// of the TTL, and at most maxSpread. Usually one device is first, and only that device writes an entry.
	spreadShare = 10
	maxSpread   = raft.Time(1000)
	// Devices of low priority wait for at least a quarter of the longest random wait. Those that go
	// last, and after them those that have failed, wait for up to a quarter longer than that.
	headStart = 4
	// waitUntil, delayUntil and takeUntil are times of a call of Acquire, in hundredths of the TTL:
	// the end of the wait for a free lock, of the random wait, and of the wait for the outcome. The
	// caller has the time up to the deadline of its Tenure for the first renewal.
	waitUntil, delayUntil, takeUntil = 50, 63, 70
	// askTimeout is the time after which Move withdraws its question to a device.
	askTimeout = 3 * time.Second
)

// Priority is the order in which devices take a free lock.
type Priority uint8

// The priorities.
const (
	Normal Priority = iota
	Low             // after other devices
	High            // before other devices
	Claim           // as High, and the owner has to hand the lock over
)

// Request describes a call of Acquire.
type Request struct {
	Name string
	TTL  raft.Time // 0: the default
	// Lease asks for a Lock.Lease. The lock gets none if its TTL is no longer.
	Lease    raft.Time
	Address  string // floating address that moves with the lock; only displayed
	Wait     time.Duration
	Priority Priority
	// Last, with the priority Low, goes after all other devices, also those of low priority.
	Last bool
	// Failed, with the priority Low, goes even after the devices with Last.
	Failed bool
	DataID string // of this device's copy, if the lock has Data
	// Refuse, if not nil, is called before and after the device takes the lock, and after each change
	// of a lock. Its error ends the call.
	Refuse func() error
	// Admit, if not nil, gets each proposal to take the lock. It calls take, or returns why not.
	Admit func(take func() error) error
	// NoLeader, if not nil, reports whether this device hears no leader.
	NoLeader func() bool
}

// Acquire takes a lock. It waits for a lock that is not free, but at most half of the TTL. The
// caller renews the lock at once, before it acts as the owner. After an error other than ErrNotFree
// and that of Refuse this device may have the lock. The next call then gets it. Without another call,
// the agent releases it after the TTL.
func (a *Agent) Acquire(ctx context.Context, r Request) (l Lock, err error) {
	if r.TTL == 0 {
		r.TTL = max(DefaultTTL, a.minTTL)
	}
	if err := a.CheckTTL(r.TTL); err != nil {
		return Lock{}, err
	}
	if IsSession(r.Name) {
		r.Priority = High // nobody else knows the name
	}
	if r.Refuse == nil {
		r.Refuse = func() error { return nil }
	}
	if r.NoLeader == nil {
		r.NoLeader = func() bool { return false }
	}
	if r.Admit == nil {
		r.Admit = func(take func() error) error { return take() }
	}
	if r.Lease >= r.TTL {
		r.Lease = 0
	}
	command := record{
		Kind: kindAcquire, Name: r.Name, Device: a.self, TTL: r.TTL, Address: r.Address, Boot: a.start.Boot, Agent: a.start.Agent,
		DataID: r.DataID, Lease: r.Lease,
	}
	if err := command.check(); err != nil {
		return Lock{}, err
	}
	began := time.Now()
	part := func(hundredths raft.Time) time.Duration {
		return time.Duration(r.TTL*hundredths/100) * time.Millisecond
	}
	defer func() {
		if err == nil {
			a.waits(r.Name, 0)
		} else {
			a.waits(r.Name, waitsOn)
		}
	}()
	ctx, cancel := context.WithDeadline(ctx, began.Add(part(delayUntil)))
	defer cancel()
	timeout := time.After(min(r.Wait, part(waitUntil)))
	for alone := r.Priority == Normal && !a.contended(r.Name); ; alone = false {
		if l, err := a.awaitFree(ctx, r, timeout, alone); err != nil || l.Owner != "" {
			return l, err
		}
		err := r.Admit(func() error { return a.take(ctx, r, began.Add(part(takeUntil)), command) })
		if err != nil && !errors.Is(err, ErrNotFree) { // ErrNotFree: another device was faster
			return Lock{}, err
		}
		if l, ok := a.deliver(r.Name); ok {
			// Only now the state is sure to be up to date: this device may have been off until now.
			if err := r.Refuse(); err != nil {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
				defer cancel()
				_ = a.Release(ctx, Held{l.Name, l.Token}) // after an error, Run tries again
				return Lock{}, err
			}
			return l, nil
		}
	}
}

// CheckTTL returns an error that wraps ErrBadCommand if a TTL does not suit this cluster.
func (a *Agent) CheckTTL(ttl raft.Time) error {
	switch {
	case ttl < a.minTTL:
		return fmt.Errorf("%w: the TTL is %d ms; give at least %d ms, %d election timeouts", ErrBadCommand, ttl, a.minTTL, minElections)
	case ttl > MaxTTL:
		return fmt.Errorf("%w: the TTL is %d ms; give at most 15 min", ErrBadCommand, ttl)
	}
	return nil
}

// ShortestTTL returns the shortest TTL that suits this cluster.
func (a *Agent) ShortestTTL() raft.Time { return a.minTTL }

// take proposes to take a lock. The end of ctx does not end the proposal, because the command could
// still take effect. No program would run under the lock until the next call. It does end it if there is no leader
// to wait for, and for a session, which keeps nobody else waiting.
func (a *Agent) take(ctx context.Context, r Request, until time.Time, command record) error {
	proposing, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(time.Until(until), releaseTimeout))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if IsSession(r.Name) || r.NoLeader() {
			cancel()
		}
	})()
	return a.propose(proposing, command)
}

// deliver is Holder.Deliver.
func (a *Agent) deliver(name string) (Lock, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.holder.Deliver(name, a.now())
}

// awaitFree returns no error when this device should take the lock, and ErrNotFree when the lock is
// not free when timeout fires. If an earlier command has taken the lock for this device, it
// returns that lock. alone skips the random wait if the lock is free now.
func (a *Agent) awaitFree(ctx context.Context, r Request, timeout <-chan time.Time, alone bool) (Lock, error) {
	delayed, claimed := r.Priority >= High || alone, r.Priority != Claim
	reported := r.Wait == 0
	for {
		changed, l, now := a.state.Changed(), a.state.Lock(r.Name), a.node.ClusterTime()
		if err := r.Refuse(); err != nil {
			return Lock{}, err
		}
		// This also keeps a DataID out of the log of a cluster whose members may not know it.
		if err := a.CheckData(r.Name, r.DataID); err != nil {
			return Lock{}, err
		}
		free := l.FreeFor(a.self, now)
		if ctx.Err() != nil {
			return Lock{}, a.notFree(r, l) // the caller may be gone
		}
		if l, ok := a.deliver(r.Name); ok {
			return l, nil
		}
		if first, ok := a.state.precedenceAt(r.Name, now); ok && free && r.Priority < High {
			l.Successor = first.device
			l.Until = first.until
			free = first.device == a.self
		}
		if free && (delayed || l.Successor == a.self && now < l.Until) {
			return Lock{}, nil
		}
		// In each pass, because the success of another call ends the wait of the whole device.
		a.waits(r.Name, time.Duration(r.TTL*takeUntil/100)*time.Millisecond)
		delayed = r.Priority >= High
		var delay <-chan time.Time
		end := timeout
		switch {
		case free:
			delayed, end = true, nil
			delay = time.After(r.delay())
		case l.Owner == "":
			delay = time.After(time.Duration(l.Until-now) * time.Millisecond)
		case !reported && a.mustReportBack(l, now):
			reported = true
			a.proposeForSelf(ctx, kindMove, l)
		case l.Asked == a.self && now < l.AskedUntil:
			claimed = true
			a.proposeForSelf(ctx, kindMove, l)
		case !claimed && l.claimableBy(a.self, now):
			claimed = true
			a.proposeForSelf(ctx, kindAsk, l) // the next pass of the loop answers
		}
		select {
		case <-delay:
		case <-changed:
			delayed = r.Priority >= High
		case <-end:
			return Lock{}, a.notFree(r, l)
		case <-ctx.Done():
			return Lock{}, a.notFree(r, l)
		}
	}
}

// delay returns the random time to wait before taking a free lock.
func (r *Request) delay() time.Duration {
	spread := time.Duration(min(r.TTL/spreadShare, maxSpread)) * time.Millisecond
	if r.Lease != 0 && !r.Failed && !r.Last { // those still go after a device without a lease
		spread = min(spread, time.Duration(r.Lease/spreadShare)*time.Millisecond)
	}
	head := spread / headStart
	// The gap between the last two is for a device that hears later than the other that the lock is free.
	switch fifth := head / 5; {
	case r.Failed:
		return spread + 4*fifth + rand.N(fifth)
	case r.Last:
		return spread + rand.N(2*fifth)
	case r.Priority == Low:
		return head + rand.N(spread-head)
	}
	return rand.N(spread)
}

// proposeForSelf proposes a command of kindAsk or kindMove for this device. After an error the program continues
// to wait.
func (a *Agent) proposeForSelf(ctx context.Context, k kind, l Lock) {
	_ = a.propose(ctx, record{Kind: k, Name: l.Name, Token: l.Token, Device: a.self})
}

func (a *Agent) notFree(r Request, l Lock) error {
	switch l.Owner {
	case "":
		if r.NoLeader() {
			return fmt.Errorf("lock %s: %w", l.Name, raft.ErrNoLeader)
		}
		return fmt.Errorf("lock %s: %w yet", l.Name, ErrNotFree)
	case a.self:
		return fmt.Errorf("lock %s: %w: another program of this device has it", l.Name, ErrNotFree)
	}
	return fmt.Errorf("lock %s: %w: device %s has it", l.Name, ErrNotFree, l.Owner)
}

// Move asks the owner of a lock to hand it over to another device. A program must wait for the lock
// on that device. Move returns when the owner has the request in its state. A move to the owner
// itself reserves the lock: if it becomes free within moveWindow, only this device may take it until then.
func (a *Agent) Move(ctx context.Context, name string, to raft.NodeID) error {
	if err := a.node.Barrier(ctx); err != nil {
		return err
	}
	l := a.state.Lock(name)
	if l.Pin != 0 {
		return fmt.Errorf("move the lock %s: %w", name, ErrPinned)
	}
	command := record{Kind: kindAsk, Name: name, Token: l.Token, Device: to}
	switch l.Owner {
	case "":
		return fmt.Errorf("lock %s: no device has it: %w", name, ErrLost)
	case to:
		command.Kind = kindMove
		return a.propose(ctx, command)
	}
	if err := a.propose(ctx, command); err != nil {
		return err
	}
	timeout, withdrawn := time.After(askTimeout), false
	for {
		changed, l := a.state.Changed(), a.state.Lock(name)
		switch {
		case l.Token != command.Token || l.Owner == "" || l.Successor == to:
			return nil
		case withdrawn:
			return fmt.Errorf("lock %s: %w", name, ErrNoWaiter)
		}
		select {
		case <-changed:
		case <-timeout:
			// The answer may be under way. And cluster time stands still while all devices are off, so
			// the lock could move after a power failure.
			command.Device, withdrawn = l.Owner, true
			if err := a.propose(ctx, command); err != nil && !errors.Is(err, ErrLost) {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
