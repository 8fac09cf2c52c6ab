package lease

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

var held = Acquired{Reply: Reply{Err: errTest, Code: api.CodeLockHeld}}

func TestFirstAnswerComesAtOnce(t *testing.T) {
	s := newScene(t, Config{})
	s.send(Begin{}, Surveyed{}).does(Acquire{})
	s.send(held).does(ShowOwner{})
	s.send(OwnerShown{}, Surveyed{}, held, Surveyed{}).does(Acquire{Wait: MaxWait}).doesNo(ShowOwner{})
}

func TestWaitHasALimit(t *testing.T) {
	s := newScene(t, Config{Wait: 3 * second})
	s.send(Begin{}, Surveyed{})
	s.send(Acquired{Reply: noAnswer, Unreachable: true}).does(Log{"waits for the agent: it failed"}).doesNo(Survey{})
	s.pass(RetryAfter).does(Survey{Wait: 3*second - RetryAfter})
	s.send(Surveyed{}).pass(3*second).send(held).finishes(0, ErrNotAcquired)
}

func TestWaitEnds(t *testing.T) {
	for _, c := range []struct {
		events []Event
		want   error
	}{
		{[]Event{Surveyed{Ineligible: errTest}}, ErrNotAcquired},
		{[]Event{Stop{errTest}, Surveyed{}}, ErrNotAcquired},
		{[]Event{Surveyed{}, Stop{errTest}, held}, ErrNotAcquired},
		{[]Event{Surveyed{}, Acquired{Reply: noAnswer}, Stop{errTest}}, ErrNotAcquired},
		{[]Event{Surveyed{}, Acquired{Reply: Reply{errTest, api.CodeForbidden}}}, errTest},
		{[]Event{Surveyed{}, Acquired{Reply: Reply{errTest, api.CodeRanLately}}}, ErrRanLately},
	} {
		newScene(t, Config{}).send(Begin{}).send(c.events...).finishes(0, c.want)
	}
}

func TestLockThatComesAfterAStopIsReleased(t *testing.T) {
	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Stop{errTest}, Acquired{Lock: boiler}, Saved{}).doesNo(Release{})
	s.send(Renewed{Reply: noAnswer}).does(Release{Token: 7})
	s.send(Released{}).finishes(neverStarted, nil)
}

func TestFailedReleaseIsRepeated(t *testing.T) {
	s := running(t, Config{Restart: true})
	s.pass(ttl).send(Exited{}, Saved{}, Released{errTest}).is(Waiting).does(Release{Token: 7, Once: true}, Survey{Wait: RetryAfter})
	s.send(Released{}, Surveyed{}, held).doesNo(Release{})
}

func TestPriority(t *testing.T) {
	for _, c := range []struct {
		survey Surveyed
		failed bool
		waited raft.Time
		want   string
	}{
		{Surveyed{}, false, maxClaim, ""},
		{Surveyed{Preferred: Here}, false, second, "high"},
		{Surveyed{Preferred: Here}, false, minute, "claim"},
		{Surveyed{Preferred: Here}, true, maxClaim, "failed"},
		{Surveyed{Preferred: Here, Last: true}, false, maxClaim, "last"},
		{Surveyed{Preferred: Elsewhere}, false, maxClaim, "low"},
		{Surveyed{Fallback: true, Preferred: Elsewhere}, false, maxClaim, "high"},
		{Surveyed{Fallback: true, Preferred: Here}, false, maxClaim, "claim"},
		{Surveyed{Fallback: true, Last: true}, false, maxClaim, "last"},
		{Surveyed{Fallback: true}, true, maxClaim, "failed"},
	} {
		h := newHistory()
		h.failed = c.failed
		if got := h.priority(c.survey, c.waited); got != c.want {
			t.Errorf("%+v: priority %q", c, got)
		}
	}
}

func TestUnknownPreferredDeviceIsLoggedOnce(t *testing.T) {
	unknown := Surveyed{Preferred: Elsewhere, PreferErr: errTest}
	s := newScene(t, Config{})
	s.send(Begin{}, unknown).does(Log{"no device is preferred: it failed"})
	s.send(held, unknown).doesNo(Log{})
}

func TestYieldIsNoFailure(t *testing.T) {
	for _, restart := range []bool{false, true} {
		s := newScene(t, Config{Data: true, Restart: restart, Wait: minute}).send(Begin{})
		for range 2 * firstStarts {
			s.send(Surveyed{}).does(Acquire{Wait: s.wait.limit})
			s.send(Acquired{Lock: boiler}, Renewed{}, Prepared{Err: errTest, Yielded: true}, Saved{}, Sent{}).does(Release{Token: boiler.Token})
			s.send(Released{}).is(Waiting).does(Report{State: api.ProgramStandby})
		}
		s.pass(minute).send(Surveyed{NoData: errTest}).finishes(0, ErrNotAcquired)
	}
}
