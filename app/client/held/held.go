// Package held does what lasts only while this program holds a lock of the cluster: it runs a function, works on a
// queue, or keeps a key present.
package held

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/internal/scope"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// acquireWait is how long the agent waits for a lock of another program.
	acquireWait = 5 * time.Second
	// retryAfter is the pause after a failed call.
	retryAfter = 500 * time.Millisecond
	// lookEvery is the longest pause between two checks of the clock. Timers do not count the time
	// in which a device is suspended, so the loop must check the clock after a resume.
	lookEvery = time.Second
)

// ErrLost is the cause of a cancelled context: the lock is lost, or it is to move to another
// device.
var ErrLost = scope.ErrLost

// Lock waits for a lock and calls do. The context of do ends after half of the TTL without a
// renewal. do must return before 80 % of the TTL have passed, because another program may start
// after the whole TTL. The token grows with each new owner. Lock ignores the options Wait and
// Address.
//
// The context of do, and each one that is derived from it, fences Put, Delete, Txn and Modify: they never commit after
// the cluster has taken the lock away, and fail with the code api.CodeLockLost. The innermost Lock counts, and
// client.WithoutFence lifts the fence. If the end of the context interrupts a change, the change may have committed
// before the loss. Its error is then both ErrLost and client.ErrInterrupted.
func Lock(ctx context.Context, agent *client.Client, name string, opts client.AcquireOptions, do func(ctx context.Context, token uint64) error) error {
	opts.Wait = acquireWait
	for reached := false; ; { // reached: an unreachable agent is an error only before its first answer
		asked := now()
		held, err := agent.AcquireLock(ctx, name, opts)
		if err == nil {
			tenure := lock.NewTenure(asked, raft.Time(held.TTLMS))
			if renewFirst(ctx, agent, held, tenure) {
				return run(ctx, agent, held, tenure, do)
			}
			release(ctx, agent, held)
		}
		isHeld := client.Code(err) == api.CodeLockHeld
		reached = reached || !client.IsUnreachable(err)
		if err != nil && !isHeld && !client.IsTransient(err) && !(reached && client.IsUnreachable(err)) {
			return err
		}
		if !isHeld && !clock.Sleep(ctx, retryAfter) || ctx.Err() != nil {
			return fmt.Errorf("wait for the lock %s: %w", name, context.Cause(ctx))
		}
	}
}

// run calls do and renews the lock meanwhile.
func run(ctx context.Context, agent *client.Client, held api.Lock, tenure *lock.Tenure, do func(context.Context, uint64) error) error {
	fenced := scope.With(ctx, &scope.Lock{Socket: agent.Socket(), Name: held.Name, Token: held.Token})
	work, lost := context.WithCancelCause(fenced)
	renewals, stop := context.WithCancel(context.WithoutCancel(ctx)) // renewals continue until do returns
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer lost(ErrLost)
		every := raft.Time(held.TTLMS) / lock.SteadyRenewalsPerTTL
		for next := now() + every; tenure.Phase(now()) == lock.Running; {
			if now() >= next {
				if next = now() + every; !renew(renewals, agent, held, tenure) {
					next = now() + raft.Time(retryAfter/time.Millisecond)
				}
			}
			wait := time.Duration(min(next, tenure.Next())-now()) * time.Millisecond
			if !clock.Sleep(renewals, min(max(wait, 0), lookEvery)) {
				return
			}
		}
	}()
	err := do(work, held.Token)
	stop()
	<-ended
	release(ctx, agent, held)
	return err
}

// release frees the lock, also after the end of ctx. After an error the lock is free at the end of
// its TTL.
func release(ctx context.Context, agent *client.Client, held api.Lock) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), acquireWait)
	defer cancel()
	_ = agent.ReleaseLock(ctx, held.Name, held.Token)
}

// renewFirst repeats the first renewal until it succeeds, and reports whether do may start.
func renewFirst(ctx context.Context, agent *client.Client, held api.Lock, tenure *lock.Tenure) bool {
	for !renew(ctx, agent, held, tenure) && tenure.Phase(now()) == lock.Pending && clock.Sleep(ctx, retryAfter) {
	}
	return tenure.Phase(now()) == lock.Running
}

// renew renews the lock and passes the result to the tenure.
func renew(ctx context.Context, agent *client.Client, held api.Lock, tenure *lock.Tenure) bool {
	asked := now()
	within := min(raft.Time(held.TTLMS)/lock.RenewalsPerTTL, tenure.Next()-asked)
	ctx, cancel := context.WithTimeout(ctx, time.Duration(within)*time.Millisecond)
	defer cancel()
	answer, err := agent.RenewLock(ctx, held.Name, held.Token)
	if client.Code(err) == api.CodeLockLost || answer.Successor != "" {
		tenure.Lost()
	}
	if err == nil {
		tenure.Renewed(asked, now())
	}
	return err == nil
}

var now = Now

// Now returns the clock of a lock.Tenure: CLOCK_BOOTTIME in milliseconds.
func Now() raft.Time {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("held: the kernel has no CLOCK_BOOTTIME: " + err.Error()) // Linux has it since 2.6.39
	}
	return raft.Time(t.Nano() / int64(time.Millisecond))
}
