package runner

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// A program that ends twice, with a run of less than loopRun in between, is in a crash loop.
	loopRun = 2 * time.Minute
	// It has recovered when it has been healthy for twice as long as its last run, and for minRecovery.
	minRecovery = 3 * time.Second
	// firstCheck is the first pause between the checks of a program that starts. It doubles up to CheckEvery.
	firstCheck = 100 * time.Millisecond
)

// failures tells a crash loop from a single crash. It outlasts the lock, so that a device on which the
// program fails does not pass for a ready standby.
type failures struct {
	failing bool
	last    string // the cause of the last failure; "" before the first
	lastRun time.Duration
}

// note records the end of a run. ran is 0 if the program did not start.
func (f *failures) note(ran time.Duration, why string) {
	*f = failures{failing: ran == 0 || (f.last != "" && ran < loopRun), last: why, lastRun: ran}
}

func (f *failures) recover() { f.failing = false }

func (f *failures) state(otherwise string) string {
	if f.failing {
		return api.ServiceFailing
	}
	return otherwise
}

func (f *failures) detail(otherwise string) string {
	if f.failing {
		return f.last
	}
	return otherwise
}

// condition is the health of one run of the program.
type condition struct {
	wasUp      bool // and has passed its check
	partFails  bool
	healthy    bool
	wasHealthy bool
	unhealthy  int    // failed checks in a row, after one that passed
	waitsFor   string // why it is not healthy
	hung       error  // why the session has killed it
	checks     <-chan error
	recovered  <-chan time.Time
}

// report tells the agent the state of the program.
func (s *session) report() {
	token := s.held.Token
	switch {
	case s.stopping:
		s.Reporter.Set(api.ServiceStopping, s.waitsFor, token)
	case s.partFails:
		s.Reporter.Set(api.ServiceFailing, s.waitsFor, token)
	case s.failures.failing:
		s.Reporter.Set(api.ServiceFailing, s.failures.last, token)
	case s.unhealthy > 1:
		s.Reporter.Set(api.ServiceFailing, s.waitsFor, token)
	case s.healthy:
		s.Reporter.Set(api.ServiceRunning, "", token)
	case s.resume != nil:
		s.Reporter.Set(api.ServiceStarting, s.failures.last, token)
	default:
		s.Reporter.Set(api.ServiceStarting, s.waitsFor, token)
	}
}

// handleProgress runs the health check while the program is up. A restart by the package manager must
// not count as a hang.
func (s *session) handleProgress(ctx context.Context, p Progress) {
	s.stopChecks()
	s.condition = condition{wasUp: s.wasUp, partFails: p.Failing, waitsFor: p.Detail, hung: s.hung}
	if !p.Up {
		s.manager.setStatus("starts here: %s", p.Detail)
		return
	}
	s.manager.setStatus("runs here")
	if s.Check == "" {
		s.handleCheck(nil)
		return
	}
	s.startChecks(ctx)
}

func (s *session) handleCheck(err error) {
	if err != nil {
		s.healthy = false
		s.recovered = nil
		s.waitsFor = "the health check fails: " + err.Error()
		if s.wasHealthy {
			s.unhealthy++
		}
		return
	}
	if !s.healthy && s.failures.failing {
		s.recovered = time.After(max(2*s.failures.lastRun, minRecovery))
	}
	s.healthy = true
	s.waitsFor = ""
	s.wasUp = true
	s.wasHealthy = true
	s.unhealthy = 0
}

func (s *session) startChecks(ctx context.Context) {
	ctx, s.unwatch = context.WithCancel(ctx)
	results := make(chan error)
	s.checks = results
	s.hangs = make(chan error, 1) // the session may have ended
	go watch(ctx, func(ctx context.Context) error {
		err := s.check(ctx, s.held.Token)
		select {
		case results <- err:
		case <-ctx.Done():
		}
		return err
	}, s.hangs)
}

func (s *session) stopChecks() {
	if s.unwatch != nil {
		s.unwatch()
	}
	s.hangs = nil
}
