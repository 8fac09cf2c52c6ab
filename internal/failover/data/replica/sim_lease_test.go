package replica_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// crashAfter is the time for which the program runs on data that it cannot use.
	crashAfter = 200 * time.Millisecond
	// admitWait is that of package runner, and dataWait that of the agent for a device without the current data.
	admitWait = 5 * time.Second
	dataWait  = 500 * time.Millisecond
)

var errBarred = errors.New("this device may not run the program now")

// priorities has the agent's reading of lease.Acquire.Priority, and what that means in a race.
var priorities = map[string]struct {
	priority lock.Priority
	handicap time.Duration
}{
	"claim":  {lock.Claim, -time.Hour},
	"high":   {lock.High, -time.Hour},
	"":       {lock.Normal, 0},
	"low":    {lock.Low, 10 * time.Millisecond},
	"last":   {lock.Low, 45 * time.Millisecond},
	"failed": {lock.Low, 80 * time.Millisecond},
}

// supervise runs one lease.Machine for each time in which the device may run the program, as the supervisor does.
func (a *agent) supervise() {
	w := a.w
	for w.until(a.up, a.competes) {
		ctx, stop := context.WithCancel(a.up)
		go func() {
			w.until(ctx, func() bool { return !a.competes() })
			stop()
		}()
		(&wrapper{agent: a, ctx: ctx, stopped: ctx.Done(), answers: make(chan lease.Event)}).drive()
		stop()
		w.locked(func() { a.stopping = false })
	}
}

// wrapper passes events to the shipped lease.Machine, and carries out its actions as package runner does. That package
// itself needs real sockets, processes and timers of the kernel.
type wrapper struct {
	*agent
	ctx     context.Context // its end is the event Stop
	stopped <-chan struct{} // of ctx; nil after that event
	machine *lease.Machine

	answered    []lease.Event    // of the requests that have blocked
	answers     chan lease.Event // of the concurrent requests
	requests    sync.WaitGroup
	calls       context.Context // of the concurrent requests
	cancel      context.CancelFunc
	stopSending context.CancelFunc

	held    lock.Held
	beats   <-chan time.Time
	period  time.Duration    // of the beats
	started bool             // the program has run under this token
	process bool             // it runs now
	crash   <-chan time.Time // nil unless it is about to crash
}

func duration(t raft.Time) time.Duration { return time.Duration(t) * time.Millisecond }

// drive returns when the machine has finished, or the power is cut.
func (r *wrapper) drive() {
	r.machine = lease.New(lease.Config{Name: lockName, Wait: lease.Forever, StopTimeout: 10_000, Restart: true, Data: true, SureKill: true})
	r.calls, r.cancel = context.WithCancel(r.power)
	for event := lease.Event(lease.Begin{}); r.power.Err() == nil; event = r.nextEvent() {
		for _, action := range r.machine.Step(r.w.clusterTime(), event) {
			if _, finished := action.(lease.Finish); finished {
				r.cancel()
				return
			}
			r.carryOut(action)
		}
	}
	r.requests.Wait()
	r.replica.HandOver(r.power) // it only ends the goroutines, as the card takes no more writes
}

func (r *wrapper) answer(e lease.Event) { r.answered = append(r.answered, e) }

func (r *wrapper) beside(request func(context.Context) lease.Event) {
	ctx := r.calls
	r.requests.Go(func() {
		select {
		case r.answers <- request(ctx):
		case <-r.power.Done():
		}
	})
}

func (r *wrapper) nextEvent() lease.Event {
	if r.stopped != nil && r.ctx.Err() != nil {
		r.stopped = nil
		return lease.Stop{Cause: errBarred}
	}
	if len(r.answered) > 0 {
		e := r.answered[0]
		r.answered = r.answered[1:]
		return e
	}
	var due <-chan time.Time
	if next := r.machine.Next(); next != 0 {
		due = time.After(time.Until(r.w.began.Add(duration(next))))
	}
	select {
	case e := <-r.answers:
		return e
	case <-r.beats:
		r.beats = time.After(r.period)
		r.watchProgram()
		return lease.Beat{}
	case <-r.crash:
		return r.exit(1)
	case <-due:
	case <-r.stopped:
	case <-r.power.Done():
	}
	return lease.Tick{}
}

func (r *wrapper) carryOut(action lease.Action) {
	switch a := action.(type) {
	case lease.Survey:
		r.answer(r.survey(duration(a.Wait)))
	case lease.Acquire:
		r.answer(r.acquire(a))
	case lease.ShowOwner:
		r.answer(lease.OwnerShown{})
	case lease.Hold:
		r.held = lock.Held{Name: lockName, Token: raft.Index(a.Lock.Token)}
		r.period = duration(a.BeatEvery)
		r.beats = time.After(r.period)
	case lease.Renew:
		held := r.held
		r.beside(func(ctx context.Context) lease.Event { return r.renew(ctx, held, duration(a.Timeout)) })
	case lease.Cancel:
		r.beats = nil
		r.cancel()
		r.calls, r.cancel = context.WithCancel(r.power)
	case lease.Release:
		r.answer(lease.Released{Err: r.locks.Release(r.power, lock.Held{Name: lockName, Token: raft.Index(a.Token)})})

	case lease.Prepare:
		r.prepare(a)
	case lease.Approach:
		r.answer(lease.Approached{Near: r.replica.Approach(a.Device)})
	case lease.ReadRevision:
		r.save()
	case lease.Send:
		r.send(a)
	case lease.StopSending:
		r.stopSending()

	case lease.Start:
		r.start()
	case lease.Terminate, lease.Kill:
		if r.process {
			r.answer(r.exit(0))
		}
	case lease.Assess:
		_, err := r.replica.Admit(r.power, 0)
		r.answer(lease.Assessed{Fit: err == nil && r.ctx.Err() == nil})

	case lease.Report:
		r.w.locked(func() { r.stopping = a.State == api.ServiceStopping })
	case lease.Log:
		r.powered(func() { r.w.note("%s: lease: %s", r.name, a.Text) })
	case lease.Restarting:
		r.powered(func() { r.w.note("%s: lease: %s; the next start is in %v", r.name, a.Why, duration(a.In)) })
	case lease.Extend, lease.Silence, lease.DropAddress, lease.Check, lease.Reserve, lease.Watchdog, lease.Status, lease.Recovered:
		// The program has no guard, no connections, no address and no service manager.
	default:
		r.powered(func() { r.w.violate("the simulation cannot carry out %T", action) })
	}
}

func reply(err error) lease.Reply {
	switch {
	case errors.Is(err, lock.ErrNotFree):
		return lease.Reply{Err: err, Code: api.CodeLockHeld}
	case errors.Is(err, lock.ErrLost):
		return lease.Reply{Err: err, Code: api.CodeLockLost}
	}
	return lease.Reply{Err: err}
}

func (r *wrapper) survey(wait time.Duration) (s lease.Surveyed) {
	s.DataID, s.NoData = r.replica.Admit(r.ctx, min(wait, admitWait))
	r.w.locked(func() {
		switch r.w.cluster.preferred {
		case nil:
		case r.device:
			s.Preferred = lease.Here
		default:
			s.Preferred = lease.Elsewhere
		}
	})
	return s
}

func (r *wrapper) acquire(a lease.Acquire) lease.Acquired {
	if err := r.locks.CheckData(lockName, a.DataID); err != nil {
		ctx, cancel := context.WithTimeout(r.ctx, min(duration(a.Wait), dataWait))
		defer cancel()
		r.w.until(ctx, func() bool { return r.locks.CheckData(lockName, a.DataID) == nil })
		return lease.Acquired{Reply: reply(err)}
	}
	if err := r.pass(r.ctx, "acquire"); err != nil {
		return lease.Acquired{Reply: reply(err)}
	}
	rank := priorities[a.Priority]
	race := &race{handicap: rank.handicap}
	l, err := r.locks.Acquire(context.WithValue(r.ctx, raceKey{}, race), lock.Request{
		Name: lockName, TTL: raft.Time(ttl.Milliseconds()), Wait: duration(a.Wait), DataID: a.DataID, Refuse: race.look,
		Priority: rank.priority, Last: a.Priority == "last", Failed: a.Priority == "failed",
	})
	return lease.Acquired{Reply: reply(err), Lock: app.ShowLock(l, r.ClusterTime())}
}

func (a *agent) renew(ctx context.Context, held lock.Held, timeout time.Duration) lease.Renewed {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l, err := a.locks.Renew(ctx, held)
	if err == nil {
		err = a.replica.Overdue()
	}
	return lease.Renewed{Reply: reply(err), Lock: app.ShowLock(l, a.ClusterTime()), DataFailure: a.replica.Failed()}
}

func (r *wrapper) prepare(p lease.Prepare) {
	if p.Again {
		r.answer(lease.Prepared{})
		return
	}
	token := uint64(r.held.Token)
	r.beside(func(ctx context.Context) lease.Event {
		r.powered(func() { r.w.beginTake(r.device) })
		err := r.replica.Take(ctx, token, false)
		r.powered(func() { r.w.judgeTake(r.device, err, ctx.Err() != nil) })
		return lease.Prepared{Err: err, Yielded: errors.Is(err, takeover.ErrYield)}
	})
}

// start begins a run for the judge, unless the program only restarts under the same token.
func (r *wrapper) start() {
	if !r.started {
		r.powered(func() { r.w.judgeStart(r.device) })
	}
	r.started = true
	r.process = true
	r.watchProgram()
	r.answer(lease.Started{})
	r.answer(lease.Progressed{Up: true})
}

func (r *wrapper) watchProgram() {
	r.powered(func() {
		if r.process && r.crash == nil && r.w.crashes() {
			r.crash = time.After(crashAfter)
		}
	})
}

func (r *wrapper) exit(code int) lease.Exited {
	r.process = false
	r.crash = nil
	return lease.Exited{Code: code}
}

// save is the first action after the last process of a token.
func (r *wrapper) save() {
	if r.started {
		r.powered(func() { r.w.judgeStop(r.device, "the lease loop") })
	}
	r.answer(lease.RevisionRead{})
}

func (r *wrapper) send(s lease.Send) {
	leased, lose := context.WithCancel(r.power)
	r.stopSending = lose
	if !s.Leased {
		lose()
	}
	ran := r.started
	r.started = false
	r.beside(func(context.Context) lease.Event {
		defer lose()
		r.replica.HandOver(leased)
		if ran {
			r.powered(func() { r.w.judgeHandover(r.device, leased.Err() == nil) })
		}
		return lease.Sent{}
	})
}
