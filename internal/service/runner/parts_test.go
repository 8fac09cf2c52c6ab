package runner

import (
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
)

func sessionWithLongLease(t *testing.T) *session {
	const hour = 3600_000
	tenure := lock.NewTenure(now(), hour)
	tenure.Renewed(now(), now())
	return &session{
		Options: Options{Restart: true, Log: t.Logf, manager: &manager{}},
		history: newHistory(), tenure: tenure, pin: &pinning{},
	}
}

func TestRestartsOfAPartCountTowardsTheMove(t *testing.T) {
	for _, looped := range []time.Duration{12 * time.Second, 2 * soundAfter} {
		s := sessionWithLongLease(t)
		for run, staysHere := range []bool{true, false} {
			s.started = time.Now().Add(-looped - time.Second)
			s.handleProgress(t.Context(), Progress{Up: true})
			if s.handleExit(Exit{Err: errors.New("app ended"), Restarts: 3, Looped: looped}) != staysHere || !s.failures.failing {
				t.Errorf("after run %d with a loop of %v: %+v", run, looped, s.history)
			}
		}
	}
}

func TestDeviceWithAFailingPartIsNoReadyStandbyAfterAMove(t *testing.T) {
	for _, last := range []Progress{{Failing: true, Detail: "app ended"}, {Up: true}} {
		s := sessionWithLongLease(t)
		s.handleProgress(t.Context(), Progress{Failing: true, Detail: "app ended"})
		s.handleProgress(t.Context(), last)
		s.stop()
		s.handleExit(Exit{})
		if got := s.failures.detail(""); got != last.Detail {
			t.Errorf("after %+v, the failure is %q", last, got)
		}
	}
}

func TestRunThatNeverPassesItsCheckHasFailed(t *testing.T) {
	refused := errors.New("connection refused")
	for _, first := range []error{nil, refused} {
		s := sessionWithLongLease(t)
		s.started = time.Now().Add(-2 * CheckGrace)
		s.handleCheck(first)
		s.handleCheck(refused)
		s.hung = refused
		if s.handleExit(Exit{}); s.failures.failing != (first != nil) {
			t.Errorf("after a first check with the error %v: %+v", first, s.failures)
		}
	}
}
