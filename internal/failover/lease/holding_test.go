package lease

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestOneRun(t *testing.T) {
	s := newScene(t, Config{})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}).is(Confirming).does(Renew{Timeout: ttl / 4}).doesNo(Prepare{}, Start{})
	asked := s.clock
	s.pass(second).send(Renewed{}).is(Preparing)
	s.send(Prepared{}).is(Starting).does(Start{Term: Term{KillAt: asked + 7500, Deadline: asked + 8000}})
	s.send(Started{}, Progressed{Up: true}).does(Watchdog{At: asked + 7500}, Report{State: api.ServiceRunning, Token: 7})
	s.send(Exited{Code: 3}).is(HandingOver).does(DropAddress{}, Watchdog{}, ReadRevision{})
	s.send(RevisionRead{}).is(Releasing).does(Cancel{}, Release{Token: 7})
	s.send(Released{}).finishes(3, nil)
}

func TestProgramEndsWithoutRenewals(t *testing.T) {
	s := running(t, Config{})
	s.pass(5999).is(Running)
	// Silence may take half of the second between SIGTERM and SIGKILL.
	s.pass(1).is(Stopping).does(Silence{Patience: 500}, DropAddress{}, Terminate{})
	s.send(Beat{}, Renewed{}).doesNo(Extend{})
	s.pass(999).is(Stopping)
	s.pass(1).is(Killing).does(Kill{}).doesNo(Watchdog{})
	s.pass(ttl / guardShare).does(KillUnguarded{})
	s.pass(10 * ttl).is(Killing)
	s.send(Exited{Code: 137}, RevisionRead{}, Released{}).finishes(137, ErrLost)
}

func TestSureKillNeedsNoWatchdog(t *testing.T) {
	running(t, Config{SureKill: true}).send(Beat{}, Renewed{Reply: lost}).is(Killing).does(Silence{}, Kill{}, Watchdog{})
}

func TestLockIsRenewedDuringAStop(t *testing.T) {
	s := running(t, Config{Restart: true})
	s.send(Stop{errTest}).is(Stopping).does(Terminate{}).doesNo(Silence{})
	s.passRenewed(2 * second).does(Extend{Term{KillAt: s.clock + 7500, Deadline: s.clock + 8000}})
	s.pass(second).is(Killing)
	s.send(Exited{Code: 137}, RevisionRead{}).does(Reserve{}, Release{Token: 7})
	s.send(Released{}).finishes(137, nil)
}

func TestRenewalsNeverOverlap(t *testing.T) {
	s := running(t, Config{})
	s.send(Beat{}).does(Renew{Timeout: ttl / 4})
	s.send(Beat{}).doesNo(Renew{})
	s.send(Renewed{}).does(Renew{Timeout: ttl / 4})
	// A failed renewal is repeated after a hundredth of the TTL.
	s.send(Renewed{Reply: noAnswer}).pass(99).doesNo(Renew{})
	s.pass(1).does(Renew{Timeout: ttl / 4})
}

func TestRenewalDuringTheStartCounts(t *testing.T) {
	s := newScene(t, Config{})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Prepared{}).passRenewed(second)
	s.send(Started{}).does(Extend{Term{KillAt: s.clock + 7500, Deadline: s.clock + 8000}})
}

func TestFilesAreSavedAfterTheirFetchHasEnded(t *testing.T) {
	s := newScene(t, Config{Data: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{}, Stop{errTest}).is(HandingOver).does(Cancel{}).doesNo(ReadRevision{})
	s.send(Prepared{}).does(ReadRevision{}).doesNo(Start{})
	s.send(RevisionRead{}).does(Send{Leased: false})
	s.send(Sent{}, Released{}).finishes(neverStarted, nil)
}

func TestLastVersionIsSentWhileTheLeaseLasts(t *testing.T) {
	s := running(t, Config{Data: true})
	// The program is dead after 80 % of the TTL, but no other device gets the lock before the whole TTL.
	s.pass(ttl*8/10).send(Exited{}, RevisionRead{}).does(Send{Leased: true})
	s.passRenewed(2*ttl).doesNo(StopSending{}, Release{})
	s.pass(ttl).does(StopSending{})

	running(t, Config{Data: true}).pass(ttl).send(Exited{}, RevisionRead{}).does(Send{Leased: false})
	running(t, Config{Data: true}).send(Beat{}, Renewed{Reply: lost}, Exited{}, RevisionRead{}).does(Send{Leased: false})
}

func TestProgramRunsUntilItsSuccessorIsNear(t *testing.T) {
	moving := Renewed{Lock: api.Lock{Successor: "cellar"}}
	s := running(t, Config{Data: true})
	s.send(Beat{}, moving).does(Approach{"cellar"})
	s.send(Approached{}).pass(approachEvery).is(Running).does(Approach{"cellar"})
	s.send(Approached{}, Beat{}, Renewed{}).does(Log{"the move was cancelled, because the standby has not caught up; the program keeps running"})
	s.pass(second).doesNo(Approach{})
	s.send(Beat{}, moving, Approached{Near: true}).is(Stopping)
	s.send(Exited{}, RevisionRead{}, Sent{}, Released{}).finishes(0, ErrMoved)
}

func TestMoveComesBeforeTheStart(t *testing.T) {
	s := newScene(t, Config{})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: boiler}, Renewed{Lock: api.Lock{Successor: "cellar"}}).is(HandingOver).doesNo(Prepare{})
}

func TestFailedDataOrAddressStopsTheProgram(t *testing.T) {
	running(t, Config{}).send(AddressFailed{errTest}).is(Stopping)
	s := running(t, Config{Data: true})
	s.send(Beat{}, Renewed{DataFailure: errTest}).is(Stopping)
	s.send(Exited{}, RevisionRead{}, Sent{}, Released{}).finishes(0, errTest)
}

func TestJobIsRecordedBeforeTheRelease(t *testing.T) {
	s := running(t, Config{Job: true})
	s.passRenewed(2*second).send(Exited{}, RevisionRead{}).does(Record{Took: 2 * second}).doesNo(Release{})
	s.send(Recorded{}, Released{}).finishes(0, nil)

	running(t, Config{Job: true}).send(Exited{Code: 127, Err: errTest}, RevisionRead{}, Released{}).doesNo(Record{}).finishes(127, errTest)
	running(t, Config{Job: true}).pass(ttl).send(Exited{}, RevisionRead{}, Released{}).doesNo(Record{}).is(Waiting)
}

func TestStopForTheDataIsNoLossOfTheLock(t *testing.T) {
	for _, restart := range []bool{false, true} {
		s := running(t, Config{Name: "boiler", Data: true, Restart: restart})
		s.send(Beat{}, Renewed{DataFailure: errTest}, Exited{}, RevisionRead{}, Sent{}, Released{})
		if restart {
			s.does(Log{"boiler: the program was stopped: " + errTest.Error() + "; waits for the lock again"})
		} else {
			s.finishes(0, ErrLost)
		}
	}
}
