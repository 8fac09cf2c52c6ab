package runner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service/vip"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// retryAfter is the shortest time between the starts of two calls if the first one failed.
	retryAfter = 500 * time.Millisecond
	// acquireTimeout is the limit of one call for the lock. The agent waits for half of the TTL at
	// most.
	acquireTimeout = lock.MaxTTL / 2 * raft.Time(time.Millisecond)
	// releaseTimeout is the limit of the release. After an error the lock is free at the end of its
	// TTL.
	releaseTimeout = 5 * time.Second
	// recordTimeout is the limit for the record of a run that has ended.
	recordTimeout = 30 * time.Second
)

// Errors of Run.
var (
	ErrNotAcquired = errors.New("the lock was not acquired")
	ErrRanLately   = errors.New("it ran already")
	ErrLost        = errors.New("the lock was lost, and the program was stopped")
	ErrMoved       = errors.New("the lock goes to another device")
)

// ErrRestart, as the cause of the end of Run's context, keeps the lock reserved for the next Run.
var ErrRestart = errors.New("the service restarts")

// Options has the command, its lock and the options of Run.
type Options struct {
	Agent   *client.Client
	Name    string
	TTL     time.Duration // 0: the agent's default
	Command []string
	// Workload, if not nil, runs in place of Command.
	Workload Workload
	// StopTimeout is the time between SIGTERM and SIGKILL when the program must end although the device
	// owns the lock. The lock is renewed meanwhile. 0 stands for DefaultStopTimeout.
	StopTimeout time.Duration
	// Eligible, if not nil, returns the reason why this device must not take the lock now. Run then ends.
	Eligible func() error
	// Last, if not nil, reports whether all other devices should take the lock before this one, unless their
	// program has failed.
	Last func() bool
	// Revision, if not nil, changes when the program is repaired or upgraded. Its failures then no longer count.
	Revision func() string
	// Pin, if not nil, allows the lock to be pinned.
	Pin Pin
	// Reporter tells the agent the state of the program. If it is nil, Run uses one of its own.
	Reporter *Reporter
	// Address is the floating address that moves with the lock, or nil.
	Address *vip.Address
	// Files are the files that move with the lock, or nil.
	Files Files
	// Data are the replicated folders, or nil.
	Data Data
	// Running, if not nil, is given the processes of Command.
	Running *Command
	// Wait is the limit of the wait for the lock. A negative value means no limit.
	Wait time.Duration
	// Restart restarts the program, on this device or another one, after its end and after a loss
	// of the lock.
	Restart bool
	// Prefer is the name or the ID of the preferred owner of the lock.
	Prefer string
	// Check is a URL (http, https, tcp) or a shell command that fails if the program hangs.
	Check string
	// PrepareCheck, if not nil, adapts the process of a shell check before it starts.
	PrepareCheck func(context.Context, *exec.Cmd) error
	// Every, if not 0, is the time within which the command runs to its end only once, on one
	// device. For a second run within this time, Run returns ErrRanLately.
	Every time.Duration
	// Log writes a line for people.
	Log func(format string, args ...any)

	manager *manager
	turn    bool // the lock is a turn to reboot
}

// Files are the files of the program (internal/data/filesync).
type Files interface {
	// Fetch puts the files in place before the program starts. After that it saves their changes
	// until Save. The session may repeat a failed call. Fetch returns when ctx ends.
	Fetch(ctx context.Context, token uint64) error
	// Save saves the last changes after the program has ended. The session also calls it after a
	// failed Fetch.
	Save(ctx context.Context)
}

// Run waits for the lock, runs the command and frees the lock. It returns the exit code of
// the command. When ctx ends, the command gets SIGTERM.
func Run(ctx context.Context, o Options) (code int, err error) {
	if o.Workload == nil {
		if err := checkRights(o.Command[0], os.Geteuid()); err != nil {
			return 0, err
		}
		proctree.AdoptOrphans()
	}
	if err := o.addressConflict(math.MaxUint64); err != nil {
		return 0, err
	}
	if o.Reporter == nil {
		o.Reporter = NewReporter(o.Agent, o.Name, o.Restart)
		defer o.Reporter.Close()
	}
	o.manager = &manager{}
	if os.Getenv("NOTIFY_SOCKET") != "" {
		// `systemctl reload` sends signals for the program, which may run elsewhere.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	}
	h := newHistory()
	for {
		o.Reporter.Set(h.failures.state(api.ProgramStandby), h.failures.detail(""), 0)
		asked, held, err := o.resumeOrAcquire(ctx, h)
		if err != nil {
			return 0, err
		}
		began := time.Now()
		code, err := o.runUnderLock(ctx, h, asked, held)
		h.lost(time.Since(began), errors.Is(err, ErrMoved))
		if o.Revision != nil {
			h.revision = o.Revision()
		}
		if o.Every > 0 && err == nil && ctx.Err() == nil {
			err = o.recordRun(ctx, time.Since(began))
		}
		if err == nil && (errors.Is(context.Cause(ctx), ErrRestart) || isRestarting(ctx)) {
			o.reserve(ctx, held)
		}
		if _, pinned := o.storedPin(); pinned {
			o.Log("the lock %s stays pinned to this device", o.Name)
		} else if err := o.release(ctx, held); err != nil {
			o.Log("the lock %s will be free after its TTL: %v", o.Name, err)
			h.unreleased = held.Token
		}
		if !(o.Restart || o.Every > 0 && errors.Is(err, ErrLost)) || ctx.Err() != nil || h.interrupted {
			return code, err
		}
		if err != nil {
			o.Log("%v; waits for the lock again", err)
			o.manager.setStatus("%v; waits for the lock again", err)
		}
	}
}

// recordRun tells all devices that the run has ended, before the lock is free. Otherwise another
// device would start the run again. The time until the next run counts from the begin of this one.
func (o Options) recordRun(ctx context.Context, took time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	return o.Agent.StartOnce(ctx, o.Name, max(o.Every-took, time.Second))
}

// releaseAgain repeats a release that failed. An agent that was away does not know that the program
// has ended, and would keep the lock for another TTL.
func (o Options) releaseAgain(ctx context.Context, h *history) {
	if h.unreleased == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	if o.Agent.ReleaseLock(ctx, o.Name, h.unreleased) == nil {
		h.unreleased = 0
	}
}

// acquire waits for the lock. asked is the time just before the successful call.
func (o Options) acquire(ctx context.Context, h *history) (asked raft.Time, held api.Lock, err error) {
	began := time.Now()
	shown := "" // the answer for which the service manager has the owner
	for told := false; ; {
		if o.Eligible != nil {
			if err := o.Eligible(); err != nil {
				return 0, held, fmt.Errorf("%w: %w", ErrNotAcquired, err)
			}
		}
		o.manager.idle(ctx)
		o.releaseAgain(ctx, h)
		wait := time.Duration(acquireTimeout)
		if o.Wait >= 0 {
			wait = min(wait, max(o.Wait-time.Since(began), 0))
		}
		if h.unreleased != 0 {
			wait = min(wait, retryAfter)
		}
		if !o.manager.ready {
			wait = 0 // the service manager waits for the first answer
		}
		dataID, err := o.admitData(ctx, wait)
		if err != nil {
			if ctx.Err() != nil || (o.Wait >= 0 && time.Since(began) >= o.Wait) {
				return 0, held, fmt.Errorf("%w: %w", ErrNotAcquired, err)
			}
			if wait > 0 && !told {
				told = true
				o.Log("this device cannot take over yet: %v", err)
			}
			o.manager.setStatus("waits: %v", err)
			continue
		}
		o.noteData(h, dataID)
		o.noteRevision(h)
		priority := o.priority(ctx, h, time.Since(began))
		called := time.Now()
		asked = now()
		held, err = o.Agent.AcquireLock(ctx, o.Name, client.AcquireOptions{TTL: o.TTL, Wait: wait, Address: o.addressText(), Priority: priority, Every: o.Every, DataID: dataID})
		if err == nil {
			h.failed = false
			h.unreleased = 0
			return asked, held, nil
		}
		switch code := client.Code(err); {
		case ctx.Err() != nil:
			return 0, held, fmt.Errorf("%w: %w", ErrNotAcquired, context.Cause(ctx))
		case code == api.CodeBadRequest && h.failed:
			h.failed = false // an agent of an earlier release does not know the priority
			continue
		case code == api.CodeBadRequest || code == api.CodeForbidden:
			return 0, held, err
		case o.Wait >= 0 && time.Since(began) >= o.Wait:
			return 0, held, fmt.Errorf("%w: %w", ErrNotAcquired, err)
		case code == api.CodeRanLately:
			return 0, held, ErrRanLately
		case code == api.CodeLockHeld:
			// The answer has the ID of the owner. Its name costs the agent a whole status.
			if err.Error() != shown && o.tellOwner(ctx) {
				shown = err.Error()
			}
			continue // the agent waited
		case !told:
			told = true
			shown = ""
			state := "waits for the cluster"
			if client.IsUnreachable(err) {
				state = NoAgent
			}
			o.Log("%s: %v", state, err)
			o.manager.setStatus("%s: %v", state, err)
		}
		select {
		case <-time.After(retryAfter - time.Since(called)):
		case <-ctx.Done():
		}
	}
}

// runUnderLock runs the program while the device owns the lock. It returns when all processes of the
// program have ended.
func (o Options) runUnderLock(ctx context.Context, h *history, asked raft.Time, held api.Lock) (code int, err error) {
	timer, err := newBootTimer()
	if err != nil {
		return 0, err
	}
	defer timer.close()
	s := &session{
		Options: o, history: h, held: held, timer: timer, tenure: lock.NewTenure(asked, raft.Time(held.TTLMS)).Killable(),
	}
	return s.run(ctx)
}
