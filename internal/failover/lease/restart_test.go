package lease

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

var fit = Assessed{Fit: true}

func TestProgramRestartsUnderItsLock(t *testing.T) {
	s := running(t, Config{Restart: true})
	s.send(Exited{Code: 1}, fit).is(Backoff).does(Restarting{"the program ended with exit code 1", second})
	s.passRenewed(second).does(Prepare{Again: true})
	s.send(Prepared{}, Started{}, Progressed{Up: true}, Exited{Code: 1}, fit).does(Report{State: api.ServiceFailing, Detail: "the program ended with exit code 1", Token: 7})
	s.passRenewed(2*second).send(Prepared{}, Started{}, Progressed{Up: true})
	s.passRenewed(minRecovery).does(Report{State: api.ServiceRunning, Token: 7})
	s.send(Exited{}, Assessed{Fit: false}).is(HandingOver)
}

func TestPersonEndsThePauseBeforeARestart(t *testing.T) {
	s := running(t, Config{Restart: true}).send(Hurry{}).is(Running)
	s.send(Exited{Code: 1}, fit).is(Backoff)
	s.send(Hurry{}).does(Prepare{Again: true})
}

func TestCtrlCEndsTheRestarts(t *testing.T) {
	running(t, Config{Restart: true}).send(Exited{Code: 130, Final: true}, RevisionRead{}, Released{}).finishes(130, nil)
}

func TestHungProgramIsKilledAndRestarted(t *testing.T) {
	s := running(t, Config{Restart: true, Checked: true}).does(Check{On: true})
	s.send(Checked{}, Hung{errTest}).is(Killing)
	s.send(Beat{}, Renewed{}).doesNo(Extend{})
	s.send(Exited{}, fit).does(Check{On: false}, Restarting{"the health check failed: it failed", second})
}

// A program that crashes on every device gives the lock away less and less often.
func TestCrashLoop(t *testing.T) {
	h := newRestartPolicy()
	var passed raft.Time
	moves := 0
	for passed < 24*60*minute {
		pause, here := h.countRestart(0)
		if !here {
			// The five restarts wait for 1, 2, 4, 8 and 16 s.
			if moves++; moves == 1 && passed != 31*second {
				t.Errorf("another device may try after %d ms", passed)
			}
		}
		passed += pause
	}
	// The limit doubles from 5, so the 1,440 restarts of a day use it up only eight times.
	if moves > 10 {
		t.Errorf("the lock is given away %d times a day", moves)
	}
	if pause, _ := h.countRestart(steadyFactor * maxBackoff); pause != firstBackoff {
		t.Errorf("after a program ran for a while the pause is %d ms", pause)
	}
	if pause, here := h.countRestart(resetAfter); pause != firstBackoff || !here {
		t.Errorf("after a sound run the pause is %d ms", pause)
	}
}

func TestRestartsOfAPartCountTowardsTheMove(t *testing.T) {
	for _, looped := range []raft.Time{12 * second, 2 * resetAfter} {
		end := Exited{Err: errTest, Restarts: 3, Looped: looped}
		s := running(t, Config{Restart: true})
		s.passRenewed(looped+second).send(end, fit).is(Backoff).does(Report{State: api.ServiceFailing, Detail: "it failed", Token: 7})
		// The three restarts of the part count too, so the backoff is the fourth one: 8 s.
		s.passRenewed(8*second).send(Prepared{}, Started{}, Progressed{Up: true})
		s.passRenewed(looped + second).send(end).is(HandingOver)
	}
}

func TestDeviceWithAFailingPartIsNoReadyStandbyAfterAMove(t *testing.T) {
	failing := Progressed{Failing: true, Detail: "app ended"}
	for last, want := range map[Progressed]Report{
		failing:    {State: api.ServiceFailing, Detail: "app ended"},
		{Up: true}: {State: api.ProgramStandby},
	} {
		s := running(t, Config{Restart: true})
		s.send(failing, last, Beat{}, Renewed{Lock: api.Lock{Successor: "cellar"}}, Exited{}, RevisionRead{}, Released{}).is(Waiting).does(want)
	}
}

func TestRunThatNeverPassesItsCheckHasFailed(t *testing.T) {
	for first, want := range map[error]string{nil: api.ServiceStarting, errTest: api.ServiceFailing} {
		s := running(t, Config{Restart: true, Checked: true})
		s.send(Checked{first}).passRenewed(4*minute).send(Checked{errTest}, Hung{errTest}, Exited{})
		s.does(Report{State: want, Detail: "the health check failed: it failed", Token: 7})
	}
}

func TestRepairOrOtherDataEndsAFailure(t *testing.T) {
	same := Surveyed{Revision: "7", DataID: "a"}
	for name, changed := range map[string]Surveyed{
		"a repair":   {Revision: "8", DataID: "a"},
		"other data": {Revision: "7", DataID: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, Config{Restart: true})
			s.send(Begin{}, same, Acquired{Lock: boiler}, Renewed{}, Prepared{}, Started{Err: errTest}, Assessed{Fit: false}, RevisionRead{Revision: "7"}, Released{})
			s.does(Report{State: api.ServiceFailing, Detail: "it failed"})
			s.send(same, held).doesNo(Report{})
			s.send(changed).does(Report{State: api.ProgramStandby})
		})
	}
}

func TestFailedDeviceGoesLastUntilItIsRepaired(t *testing.T) {
	h := newRestartPolicy()
	h.revision = "7"
	h.crashed(Exited{Restarts: firstRestartLimit}, 0, "app ended")
	if h.noteRevision("7") || h.priority(Surveyed{}, 0) != "failed" {
		t.Error("an unchanged device has forgotten its failure")
	}
	if !h.noteRevision("8") || h.priority(Surveyed{}, 0) != "" {
		t.Errorf("after an upgrade: %+v", h)
	}
}

func TestRecoveryOfTheHolderEndsTheFailuresOfStandbys(t *testing.T) {
	holder := running(t, Config{Restart: true}).doesNo(Recovered{})
	holder.send(Progressed{Failing: true}).doesNo(Recovered{})
	holder.send(Progressed{Up: true}).does(Recovered{Token: 7})

	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{}, Started{Err: errTest}, Assessed{Fit: false}, RevisionRead{}, Released{})
	s.does(Survey{Wait: MaxWait, Failed: true})
	s.send(Surveyed{}, held).doesNo(Report{})
	s.send(Surveyed{Recovered: true}).does(Report{State: api.ProgramStandby})
}

// A standby may get the lock before it has noticed that its folder is gone.
func TestFailureForLackOfDataEndsWithThatLack(t *testing.T) {
	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{Err: errTest}, Assessed{Fit: false}, RevisionRead{}, Released{})
	s.send(Surveyed{NoData: errTest}).doesNo(Report{})
	s.send(Surveyed{}).does(Report{State: api.ProgramStandby})
}

func TestFailureOfTheProgramOutlastsALackOfData(t *testing.T) {
	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{}, Started{Err: errTest}, Assessed{Fit: false}, RevisionRead{}, Released{})
	s.send(Surveyed{NoData: errTest})
	s.send(Surveyed{}).doesNo(Report{})
}

// PostgreSQL does not start on an emptied folder, which the holder then fills again.
func TestFailureOnBadDataEndsWithItsRepair(t *testing.T) {
	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{}, Started{Err: errTest}, Assessed{Fit: true})
	s.send(Beat{}, Renewed{DataFailure: errTest}, RevisionRead{}, Released{})
	s.send(Surveyed{NoData: errTest}).doesNo(Report{})
	s.send(Surveyed{}).does(Report{State: api.ProgramStandby})
}

func TestRepairEndsAFailureWhileAnotherPartIsStopped(t *testing.T) {
	failing := Progressed{Failing: true, Detail: "migrate ended"}
	s := running(t, Config{Restart: true})
	s.send(failing, Exited{}).is(Backoff)
	s.passRenewed(8*second).send(Prepared{}, Started{}, failing)
	s.send(Progressed{Detail: "worker waits"}).does(Report{State: api.ServiceStarting, Detail: "worker waits", Token: 7})
}

func TestWaitForAPersonReplacesAnEarlierFailure(t *testing.T) {
	why := reason.Reason{Cause: api.CauseAwaitsPerson}
	s := running(t, Config{Restart: true})
	s.send(Exited{Err: errTest, Restarts: 1}).is(Backoff)
	s.passRenewed(8*second).send(Prepared{}, Started{})
	s.send(Progressed{Detail: "db waits", Why: why}).does(Report{State: api.ServiceStarting, Detail: "db waits", Token: 7, Why: why})
}

func TestDelayedStopIsReportedAndHidesNoFailure(t *testing.T) {
	s := running(t, Config{Restart: true})
	s.send(Progressed{Failing: true, Detail: "app ended"}, Beat{}, Renewed{Lock: api.Lock{Successor: "cellar"}})
	s.send(StopDelayed{Detail: "db refuses"}).does(Report{State: api.ServiceStopping, Detail: "db refuses", Token: 7})
	s.send(Exited{}, RevisionRead{}, Released{}).is(Waiting).does(Report{State: api.ServiceFailing, Detail: "app ended"})
}

func TestStopEndsTheHealthCheck(t *testing.T) {
	s := running(t, Config{Restart: true, Checked: true}).does(Check{On: true})
	s.send(Beat{}, Renewed{Lock: api.Lock{Successor: "cellar"}}).is(Stopping).does(Check{On: false})
	s.send(Progressed{Up: true}).does(Check{On: false})
}

func TestReportHasTheReasonOfItsDetail(t *testing.T) {
	why := reason.Reason{Cause: "cause", Subject: "subject"}
	err := reason.With(why.Cause, why.Subject, errTest)
	report := func(state string) Report { return Report{State: state, Detail: err.Error(), Token: 7, Why: why} }
	restarts := Config{Restart: true}
	running(t, restarts).send(Progressed{Detail: err.Error(), Why: why}).does(report(api.ServiceStarting))
	running(t, restarts).send(StopDelayed{Detail: err.Error(), Why: why}).does(report(api.ServiceRunning))
	running(t, restarts).send(Exited{Err: err, Restarts: 1}).does(report(api.ServiceFailing))
	newScene(t, restarts).send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{Err: err}).does(report(api.ServiceFailing))
}
