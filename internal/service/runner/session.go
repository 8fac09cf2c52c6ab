package runner

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// DefaultStopTimeout is the default of Options.StopTimeout.
	DefaultStopTimeout = 10 * time.Second
	// The guard must kill the program within a twentieth of the TTL.
	guardShare = 20
)

// session runs the program between the acquisition and the release of a lock. It belongs to one
// goroutine.
type session struct {
	Options
	*history
	held   api.Lock
	tenure *lock.Tenure
	timer  *bootTimer // expires when the phase of the tenure changes
	// leasedUntil is the earliest time at which another device may get the lock.
	leasedUntil raft.Time

	pin *pinning

	program  Process // nil while no program runs
	started  time.Time
	ended    <-chan Exit
	progress <-chan Progress
	condition
	hangs   chan error // result of the health check
	unwatch context.CancelFunc
	// stopping: the program got SIGTERM. After grace it gets SIGKILL.
	stopping bool
	grace    <-chan time.Time
	killed   bool
	moved    bool // the lock must move to another device
	address  address
	fetching <-chan error // result of Files.Fetch; nil while no call is under way
	fetched  bool
	// dataFailure is the reason why the program cannot go on with the data of this device.
	dataFailure error
	// successor is to get the lock. approaching expires while its data catches up.
	successor   string
	approaching <-chan time.Time
	// resume ends the pause before a restart of the program.
	resume <-chan time.Time
}

// answer is the agent's answer to a renewal.
type answer struct {
	asked raft.Time
	lock  api.Lock
	err   error
}

func (s *session) run(ctx context.Context) (code int, err error) {
	code = exitSignal + int(syscall.SIGTERM) // for a program that never started
	renewals, stopRenewals := context.WithCancel(context.WithoutCancel(ctx))
	defer stopRenewals()
	answers := make(chan answer)
	s.pin = s.keepPin(renewals, s.held)
	defer s.pin.stop()
	go s.renew(renewals, answers)
	defer s.handData(ctx, answers)
	defer s.saveFiles(context.WithoutCancel(ctx), stopRenewals)
	defer s.dropAddress()
	defer s.manager.idle(ctx)
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(signals)
	done := ctx.Done()
	for {
		over, err := s.act(renewals)
		if err != nil && s.program != nil {
			s.kill() // the session lasts as long as the program
		} else if over || err != nil {
			return code, err
		}
		s.setWatchdog(ctx)
		s.report()
		select {
		case exit := <-s.ended:
			code = exit.Code
			if s.Every > 0 && exit.Err != nil {
				return code, exit.Err // a job that did not start has not run
			}
			if !s.handleExit(exit) {
				return code, s.endReason()
			}
		case p := <-s.progress:
			s.handleProgress(renewals, p)
		case err := <-s.checks:
			s.handleCheck(err)
		case <-s.recovered:
			s.failures.recover()
		case err := <-s.hangs:
			s.Log("the program is killed, as the check failed %d times: %v", CheckFailures, err)
			s.hung = fmt.Errorf("the health check failed: %w", err)
			s.kill()
		case a := <-answers:
			s.handleAnswer(a)
		case err := <-s.fetching:
			if s.fetching, s.fetched = nil, true; err != nil {
				if !s.restart(0, err.Error()) {
					return code, err
				}
				s.fetched = false
			}
		case <-s.approaching:
			s.moveTo(s.successor)
		case <-s.timer.C:
		case <-s.resume:
			s.resume = nil
		case <-s.grace:
			if s.killed { // the guard does not answer
				s.signal(syscall.SIGKILL)
			} else {
				s.Log("the program has not ended in time, and is killed; --stop-timeout gives it longer")
			}
			s.kill()
		case <-done:
			done = nil
			s.stop()
		case received := <-signals:
			s.signal(received.(syscall.Signal))
		}
	}
}

// handleExit handles the end of the program, and reports whether it will start again under this lock.
func (s *session) handleExit(exit Exit) bool {
	s.stopChecks()
	why := cmp.Or(s.hung, exit.Err, fmt.Errorf("the program ended with exit code %d", exit.Code))
	var ran time.Duration
	if s.wasUp {
		ran = max(time.Since(s.started)-exit.Looped, 0)
	}
	if s.partFails { // also if a move has ended the run
		s.failures = failures{failing: true, last: s.waitsFor}
	}
	s.interrupted = exit.Final
	s.condition = condition{}
	s.program, s.ended, s.progress, s.killed, s.grace = nil, nil, nil, false, nil
	return s.restartAfter(exit, ran, why.Error())
}

// renew renews the lock a few times within each TTL. It tries more often while it cannot reach the
// agent.
func (s *session) renew(ctx context.Context, answers chan<- answer) {
	ttl := time.Duration(s.held.TTLMS) * time.Millisecond
	for {
		next := tick.After(ttl / lock.SteadyRenewalsPerTTL)
		attempt, cancel := context.WithTimeout(ctx, ttl/lock.RenewalsPerTTL)
		a := answer{asked: now()}
		a.lock, a.err = s.Agent.RenewLock(attempt, s.Name, s.held.Token)
		if a.err == nil && s.Data != nil {
			a.err = s.Data.Overdue()
		}
		a = s.pin.amend(attempt, a)
		cancel()
		if a.err != nil {
			next = time.After(min(ttl/lock.SteadyRetriesPerTTL, retryAfter))
		}
		select {
		case answers <- a:
		case <-ctx.Done():
			return
		}
		select {
		case <-next:
		case <-s.Reporter.moves:
		case <-ctx.Done():
			return
		}
	}
}

// handleAnswer handles the agent's answer to a renewal.
func (s *session) handleAnswer(a answer) {
	s.checkData()
	s.noteLease(a)
	switch {
	case a.err == nil:
		if s.tenure.Renewed(a.asked, now()) == lock.Running && s.program != nil && !s.killed {
			s.program.Allow(s.tenure.GuardAt())
			s.keepAddress()
		}
		s.moveTo(a.lock.Successor)
	case client.Code(a.err) == api.CodeLockLost:
		s.tenure.Lost()
	}
}

// act does the work of the tenure's present phase, and reports whether the session is over. The
// address and the files are in place before the program starts.
func (s *session) act(ctx context.Context) (over bool, err error) {
	phase := s.tenure.Phase(now())
	if s.program == nil && (s.stopping || phase >= lock.Stopping) {
		return true, s.endReason()
	}
	switch phase {
	case lock.Running:
		if s.program == nil && s.resume == nil && s.fetchFiles(ctx) {
			if err := s.start(); err != nil && !s.restart(0, err.Error()) {
				return true, err
			}
		}
	case lock.Stopping:
		s.stop()
		s.dropAddress()
	case lock.Over:
		s.kill()
		return false, nil // the next event is the end of the program
	}
	return false, s.timer.set(s.tenure.Next())
}

// start gives this device the address and starts the program.
func (s *session) start() error {
	if err := s.takeAddress(); err != nil {
		return err
	}
	program, err := s.startWorkload(s.held.Token, s.tenure.GuardAt())
	if err != nil {
		return err
	}
	s.program, s.started, s.ended = program, time.Now(), program.Ended()
	s.progress = program.Progress()
	return nil
}

// endReason returns the reason why the session ended the program, or nil.
func (s *session) endReason() error {
	switch {
	case s.dataFailure != nil:
		return fmt.Errorf("%s: %w: %w", s.Name, ErrLost, s.dataFailure)
	case s.moved:
		return fmt.Errorf("%s: %w", s.Name, ErrMoved)
	case s.tenure.Phase(now()) >= lock.Stopping:
		return fmt.Errorf("%s: %w", s.Name, ErrLost)
	}
	return nil
}

// stop sends SIGTERM to the program.
func (s *session) stop() {
	if !s.stopping {
		s.stopping, s.grace = true, time.After(cmp.Or(s.StopTimeout, DefaultStopTimeout))
		s.signal(syscall.SIGTERM)
	}
}

// kill makes the guard kill all processes of the program. If the guard does not answer, the session
// kills the process group itself (grace).
func (s *session) kill() {
	if !s.killed && s.program != nil {
		s.killed, s.grace = true, time.After(time.Duration(s.held.TTLMS)*time.Millisecond/guardShare)
		s.program.Allow(0)
	}
}

func (s *session) signal(sig syscall.Signal) {
	if s.program != nil {
		s.program.Signal(sig)
	}
}

// restart plans a restart of the program under this lock, and reports whether there will be one.
// ran is the time for which the program ran, or 0 if it did not start.
func (s *session) restart(ran time.Duration, why string) bool {
	return s.restartAfter(Exit{}, ran, why)
}

// restartAfter is restart for a program that may have restarted its parts.
func (s *session) restartAfter(exit Exit, ran time.Duration, why string) bool {
	if !s.Restart || s.interrupted || s.stopping || s.tenure.Phase(now()) != lock.Running {
		return false
	}
	pause, here := s.restartPause(ran)
	s.failures.note(ran, why)
	if exit.Restarts > 0 {
		s.failures = failures{failing: true, last: why, lastRun: exit.Looped / time.Duration(exit.Restarts)}
	}
	for i := 0; i < exit.Restarts && here; i++ {
		pause, here = s.restartPause(0)
	}
	if (s.Eligible != nil && s.Eligible() != nil) || s.lacksData() {
		here = false
	}
	if !here && s.pin.relied.Load() {
		pause = maxPause
	} else if !here {
		s.Log("%s; another device may try", why)
		return false
	}
	s.Log("%s; the next start is in %v", why, pause)
	s.manager.setStatus("%s; the next start is in %v", why, pause)
	s.resume = time.After(pause)
	return true
}
