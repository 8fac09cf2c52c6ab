package lease

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

var (
	freezing = Renewed{Freeze: true}
	late     = Renew{Timeout: ttl / 4, Late: true}
)

func paused(t *testing.T) *scene {
	s := running(t, Config{Restart: true, Checked: true}).send(Beat{}, freezing)
	// A program that may be frozen gets no SIGTERM at 60 % of the TTL, and is paused at 70 %.
	s.pass(6999).is(Running).doesNo(Terminate{}, Silence{}, DropAddress{})
	return s.pass(1).is(Paused).does(Pause{}, DropAddress{}, Check{On: false}, Disconnect{})
}

func (s *scene) freezingTerm() Term {
	return Term{KillAt: s.clock + 7500, Deadline: s.clock + 8000, Freeze: true}
}

func TestPausedProgramThawsAfterAFreshRenewal(t *testing.T) {
	s := paused(t).does(Report{State: api.ServicePaused, Detail: "it waits for the renewal of its lease", Token: 7})
	s.pass(minute).send(Beat{}).does(late)
	// This answer has taken 60 % of the TTL, and is too old for a thaw.
	s.pass(6 * second).send(freezing).is(Paused)
	s.send(Beat{}, freezing).is(Running).does(Check{On: true}, Watchdog{At: s.clock + 7500}, Resume{s.freezingTerm()})
}

func TestAnswerAfterTheDeadlineNeedsTheMark(t *testing.T) {
	s := running(t, Config{}).send(Beat{}, freezing)
	s.pass(5 * second).send(Beat{}).does(Renew{Timeout: ttl / 4})
	s.pass(3 * second).send(freezing).is(Paused)
}

func TestRenewalBeforeThePauseCounts(t *testing.T) {
	s := running(t, Config{}).send(Beat{}, freezing)
	s.pass(6500).send(Beat{}, freezing).is(Running).does(late, Extend{s.freezingTerm()})
}

func TestPausedProgramIsKilledWithoutAThaw(t *testing.T) {
	for name, end := range map[string]func(*scene){
		"the lock is lost": func(s *scene) { s.send(Beat{}, Renewed{Reply: lost}) },
		"a stop":           func(s *scene) { s.send(Stop{errTest}) },
		// MaxPause counts from the guard's time, which is 500 ms after the pause has begun.
		"too long":          func(s *scene) { s.pass(MaxPause + 500) },
		"the freeze failed": func(s *scene) { s.send(FreezeFailed{errTest}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := paused(t)
			end(s)
			s.is(Killing).does(Kill{}).doesNo(Resume{}, Extend{}, Terminate{})
			s.send(Beat{}, freezing).doesNo(Resume{}, Extend{})
		})
	}
}

func TestPausedProgramStopsInOrderForAMove(t *testing.T) {
	s := paused(t)
	s.send(Beat{}, Renewed{Freeze: true, Lock: api.Lock{Successor: "cellar"}}).does(Resume{s.freezingTerm()})
	s.pass(1).is(Stopping).does(Terminate{})
}

func survivor(t *testing.T) *scene {
	s := newScene(t, Config{Restart: true, Data: true})
	s.send(Begin{Survivor: boiler, KillAt: s.clock + 6*second}).is(Paused).does(Pause{}, late).doesNo(Survey{}, Disconnect{})
	return s.send(freezing).is(Paused).does(Prepare{Survivor: true})
}

func TestSurvivorThawsWhenItsDataIsReplicated(t *testing.T) {
	s := survivor(t)
	s.send(Prepared{}).is(Running).does(Resume{s.freezingTerm()}).doesNo(Start{})
}

func TestSurvivorWithoutItsDataStartsAnew(t *testing.T) {
	s := survivor(t)
	s.send(Prepared{Err: errTest}).is(Killing).doesNo(Resume{})
	s.send(Exited{}, fit).passRenewed(second).does(Prepare{})
}

// fast returns a running program with a short lease of 1,500 ms. It is renewed every 150 ms, paused after 1,050 ms (70
// %), and frozen by the guard after 1,125 ms (75 %). Its virtual IP still goes by the TTL.
func fast(t *testing.T) *scene {
	short := boiler
	short.LeaseMS = 1500
	s := newScene(t, Config{Restart: true, Pins: true})
	s.send(Begin{}, Surveyed{}, Acquired{Lock: short}).does(Hold{Lock: short, BeatEvery: 150})
	s.send(freezing).pass(second).send(Prepared{}).is(Preparing)
	s.send(Beat{}, freezing).does(Start{Term: s.fastTerm()})
	return s.send(Started{}).does(Watchdog{At: s.clock + 1125})
}

func (s *scene) fastTerm() Term {
	return Term{KillAt: s.clock + 1125, Deadline: s.clock + 8000, Freeze: true}
}

func TestShortLeasePausesEarly(t *testing.T) {
	s := fast(t)
	s.pass(1049).is(Running)
	s.pass(1).is(Paused).doesNo(Disconnect{})
	s.pass(second).send(Beat{}, freezing).is(Running).does(Resume{s.fastTerm()})
}

func TestStopUnderAShortLeaseOutlastsAnElection(t *testing.T) {
	s := fast(t).send(Stop{errTest}).is(Stopping)
	s.pass(2 * second).is(Paused)
	s.send(Beat{}, freezing).pass(1).is(Stopping)
	s.pass(7 * second).is(Killing)
}

func TestShortLeaseReturnsWithTheEndOfAPin(t *testing.T) {
	s := fast(t)
	s.send(Beat{}, Renewed{Freeze: true, PinWanted: true}, Pinned{}, PinChanged{}).does(Extend{s.freezingTerm()})
	s.send(Beat{}, freezing, PinChanged{}).does(Extend{s.fastTerm()})
}
