package held

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// Options has the options of Work and Present.
type Options struct {
	// TTL is the time after which a silent program counts as dead. 0: the agent's default.
	TTL time.Duration
	// Report, if not nil, gets the errors after which the call goes on, such as an agent that is away.
	Report func(error)
	// MaxTime ends the context of a job after this time, and counts a failure. The job stays with this worker until
	// its function has returned. 0: no limit.
	MaxTime time.Duration
	// Finish is the time for which the present job may go on after the context of Work has ended.
	Finish time.Duration
}

// persist repeats a call until it succeeds, waiting cannot help, or ctx ends.
func (o Options) persist(ctx context.Context, call func() error) error {
	for reported := false; ; reported = true {
		err := call()
		if !mayPass(err) || ctx.Err() != nil {
			return err
		}
		if !reported {
			o.report(fmt.Errorf("%w; waiting", err))
		}
		if !clock.Sleep(ctx, retryAfter) {
			return err
		}
	}
}

func (o Options) report(err error) {
	if o.Report != nil {
		o.Report(err)
	}
}

// mayPass reports whether an error may end without a change to this program.
func mayPass(err error) bool {
	switch client.Code(err) {
	case api.CodeUpgradeNeeded, api.CodeNotFounded, api.CodeLockHeld, api.CodeLogFull, api.CodeDiskFull:
		return true
	}
	isAway := client.IsUnreachable(err) && !errors.Is(err, fs.ErrPermission)
	return isAway || client.IsTransient(err)
}

// session is a lock that shows that this program is alive (lock.SessionPrefix).
type session struct {
	agent *client.Client
	api.Lock
	program context.Context                 // ends when the program is to stop
	work    atomic.Pointer[context.Context] // of the job in hand, or nil

	mu      sync.Mutex
	asked   raft.Time     // just before the last successful renewal; 0 before the first, and once the session is lost
	renewed chan struct{} // closed by the next successful renewal
}

// inSessions calls use with a session, and again with a new one whenever that is lost. The context of use ends
// with its session. inSessions returns nil when ctx has ended.
func (o Options) inSessions(ctx context.Context, agent *client.Client, use func(context.Context, *session) error) error {
	for {
		err := o.inSession(ctx, agent, use)
		if ctx.Err() != nil {
			return nil
		}
		if !errors.Is(err, ErrLost) && client.Code(err) != api.CodeLockLost {
			return err
		}
	}
}

func (o Options) inSession(ctx context.Context, agent *client.Client, use func(context.Context, *session) error) error {
	s := &session{agent: agent, program: ctx, renewed: make(chan struct{})}
	err := o.persist(ctx, func() (err error) {
		s.Lock, err = agent.AcquireLock(ctx, lock.SessionPrefix+rand.Text(), client.AcquireOptions{TTL: o.TTL})
		return err
	})
	if err != nil {
		return fmt.Errorf("open a session: %w", err)
	}
	defer release(ctx, agent, s.Lock)

	alive, lost := context.WithCancelCause(ctx)
	renewals, stop := context.WithCancel(context.WithoutCancel(ctx)) // renewals continue until use returns
	var renewer sync.WaitGroup
	defer renewer.Wait()
	defer stop()
	renewer.Go(func() {
		defer lost(ErrLost)
		s.renew(renewals)
	})
	err = use(alive, s)
	return cmp.Or(context.Cause(alive), err)
}

// caller returns the client for a call that shows that this program is alive.
func (s *session) caller() *client.Client {
	work := s.work.Load()
	isInterrupted := work != nil && errors.Is(context.Cause(*work), ErrLost)
	if isInterrupted || s.program.Err() != nil {
		return s.agent.Leaving()
	}
	return s.agent
}

// renew asks through any outage, until the session is lost or ctx ends.
func (s *session) renew(ctx context.Context) {
	ttl := time.Duration(s.TTLMS) * time.Millisecond
	for wait := time.Duration(0); clock.Sleep(ctx, wait); {
		asked := now()
		try, cancel := context.WithTimeout(ctx, ttl/lock.RenewalsPerTTL)
		_, err := s.caller().RenewLock(try, s.Name, s.Token)
		cancel()
		wait = ttl / lock.SteadyRenewalsPerTTL
		switch {
		case err == nil:
			s.setAsked(asked)
		case endsSession(err):
			s.setAsked(0)
			return
		default:
			wait = min(wait, retryAfter)
		}
	}
}

// endsSession reports whether no later renewal can succeed. The try for the next session then gives the reason.
func endsSession(err error) bool {
	code := client.Code(err)
	return code == api.CodeLockLost || code == api.CodeRemoved || code == api.CodeForbidden
}

func (s *session) setAsked(asked raft.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = asked
	close(s.renewed)
	s.renewed = make(chan struct{})
}

// nextRenewal returns a channel that the next final answer closes.
func (s *session) nextRenewal() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.renewed
}

// until returns the time at which so many hundredths of the TTL have passed since the last renewal, or 0.
func (s *session) until(hundredths raft.Time) raft.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked == 0 {
		return 0
	}
	return s.asked + raft.Time(s.TTLMS)*hundredths/100
}
