package runner

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// stopGrace is the time between SIGTERM and SIGKILL when the program must end although the
	// device owns the lock. The session renews the lock meanwhile.
	stopGrace = 10 * time.Second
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

	program *program // nil while no program runs
	started time.Time
	ended   <-chan int // exit code of program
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
	go s.renew(renewals, answers)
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
		select {
		case code = <-s.ended:
			s.unwatch()
			s.interrupted = s.program.terminal && code == exitSignal+int(syscall.SIGINT)
			s.program, s.ended, s.killed, s.grace, s.hangs = nil, nil, false, nil, nil
			if !s.restart(time.Since(s.started), fmt.Sprintf("the program ended with exit code %d", code)) {
				return code, s.endReason()
			}
		case err := <-s.hangs:
			s.Log("the program is killed, as the check failed %d times: %v", CheckFailures, err)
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
		case <-s.timer.C:
		case <-s.resume:
			s.resume = nil
		case <-s.grace:
			if s.killed { // the guard does not answer
				s.signal(syscall.SIGKILL)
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

// renew renews the lock a few times within each TTL. It tries more often while it cannot reach the
// agent.
func (s *session) renew(ctx context.Context, answers chan<- answer) {
	ttl := time.Duration(s.held.TTLMS) * time.Millisecond
	for {
		next := time.After(ttl / lock.RenewalsPerTTL)
		attempt, cancel := context.WithTimeout(ctx, ttl/lock.RenewalsPerTTL)
		a := answer{asked: now()}
		a.lock, a.err = s.Agent.RenewLock(attempt, s.Name, s.held.Token)
		cancel()
		if a.err != nil {
			next = time.After(min(ttl/lock.RetriesPerTTL, retryAfter))
		}
		select {
		case answers <- a:
		case <-ctx.Done():
			return
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// handleAnswer handles the agent's answer to a renewal.
func (s *session) handleAnswer(a answer) {
	switch {
	case a.err == nil:
		if s.tenure.Renewed(a.asked, now()) == lock.Running && s.program != nil && !s.killed {
			s.program.allow(s.tenure.GuardAt())
			s.keepAddress()
		}
		if a.lock.Successor != "" {
			s.moved = true
			s.stop()
		}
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
			if err := s.start(ctx); err != nil && !s.restart(0, err.Error()) {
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
func (s *session) start(ctx context.Context) error {
	if err := s.takeAddress(); err != nil {
		return err
	}
	program, err := s.startProgram(s.held.Token, s.tenure.GuardAt())
	if err != nil {
		return err
	}
	s.program, s.started, s.ended = program, time.Now(), program.ended
	s.manager.setStatus("runs here")
	s.watch(ctx)
	return nil
}

// endReason returns the reason why the session ended the program, or nil.
func (s *session) endReason() error {
	switch {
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
		s.stopping, s.grace = true, time.After(stopGrace)
		s.signal(syscall.SIGTERM)
	}
}

// kill makes the guard kill all processes of the program. If the guard does not answer, the session
// kills the process group itself (grace).
func (s *session) kill() {
	if !s.killed && s.program != nil {
		s.killed, s.grace = true, time.After(time.Duration(s.held.TTLMS)*time.Millisecond/guardShare)
		s.program.allow(0)
	}
}

func (s *session) signal(sig syscall.Signal) {
	if s.program != nil {
		s.program.signal(sig)
	}
}

// watch starts the health check of a new program.
func (s *session) watch(ctx context.Context) {
	ctx, s.unwatch = context.WithCancel(ctx)
	if s.Check != "" {
		s.hangs = make(chan error, 1) // the session may have ended
		go watch(ctx, func(ctx context.Context) error { return s.check(ctx, s.held.Token) }, s.hangs)
	}
}

// restart plans a restart of the program under this lock, and reports whether there will be one.
// ran is the time for which the program ran, or 0 if it did not start.
func (s *session) restart(ran time.Duration, why string) bool {
	if !s.Restart || s.interrupted || s.stopping || s.tenure.Phase(now()) != lock.Running {
		return false
	}
	pause, here := s.restartPause(ran)
	if !here {
		s.Log("%s; another device may try", why)
		return false
	}
	s.Log("%s; the next start is in %v", why, pause)
	s.manager.setStatus("%s; the next start is in %v", why, pause)
	s.resume = time.After(pause)
	return true
}
