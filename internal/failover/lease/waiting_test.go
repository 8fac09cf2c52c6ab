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
	for name, c := range map[string]struct {
		events []Event
		want   error
	}{
		"the device is not eligible":          {[]Event{Surveyed{Ineligible: errTest}}, ErrNotAcquired},
		"a stop during the survey":            {[]Event{Stop{errTest}, Surveyed{}}, ErrNotAcquired},
		"a stop during the call for the lock": {[]Event{Surveyed{}, Stop{errTest}, held}, ErrNotAcquired},
		"a stop between two attempts":         {[]Event{Surveyed{}, Acquired{Reply: noAnswer}, Stop{errTest}}, ErrNotAcquired},
		"the call is forbidden":               {[]Event{Surveyed{}, Acquired{Reply: Reply{errTest, api.CodeForbidden}}}, errTest},
		"the cron job has run lately":         {[]Event{Surveyed{}, Acquired{Reply: Reply{errTest, api.CodeRanLately}}}, errTest},
	} {
		t.Run(name, func(t *testing.T) {
			newScene(t, Config{}).send(Begin{}).send(c.events...).finishes(0, c.want)
		})
	}
}

func TestLockThatComesAfterAStopIsReleased(t *testing.T) {
	s := newScene(t, Config{Restart: true})
	s.send(Begin{}, Surveyed{}, Stop{errTest}, Acquired{Lock: boiler}, RevisionRead{}).doesNo(Release{})
	s.send(Renewed{Reply: noAnswer}).does(Release{Token: 7})
	s.send(Released{}).finishes(neverStarted, nil)
}

func TestFailedReleaseIsRepeated(t *testing.T) {
	s := running(t, Config{Restart: true})
	s.pass(ttl).send(Exited{}, RevisionRead{}, Released{errTest}).is(Waiting).does(Release{Token: 7, Once: true}, Survey{Wait: RetryAfter})
	s.send(Released{}, Surveyed{}, held).doesNo(Release{})
}

func TestPriority(t *testing.T) {
	for name, c := range map[string]struct {
		survey Surveyed
		failed bool
		waited raft.Time
		want   string
	}{
		"no device is preferred":                      {survey: Surveyed{}, waited: maxClaimDelay, want: ""},
		"preferred, before the delay":                 {survey: Surveyed{Preferred: Here}, waited: second, want: "high"},
		"preferred, after the delay":                  {survey: Surveyed{Preferred: Here}, waited: minute, want: "claim"},
		"preferred, but failed here":                  {survey: Surveyed{Preferred: Here}, failed: true, waited: maxClaimDelay, want: "failed"},
		"preferred, but unlike the holder":            {survey: Surveyed{Preferred: Here, Last: true}, waited: maxClaimDelay, want: "last"},
		"another device is preferred":                 {survey: Surveyed{Preferred: Elsewhere}, waited: maxClaimDelay, want: "low"},
		"a fallback goes before the preferred device": {survey: Surveyed{Fallback: true, Preferred: Elsewhere}, waited: maxClaimDelay, want: "high"},
		"a preferred fallback":                        {survey: Surveyed{Fallback: true, Preferred: Here}, waited: maxClaimDelay, want: "claim"},
		"a fallback that is unlike the holder":        {survey: Surveyed{Fallback: true, Last: true}, waited: maxClaimDelay, want: "last"},
		"a fallback that has failed":                  {survey: Surveyed{Fallback: true}, failed: true, waited: maxClaimDelay, want: "failed"},
	} {
		h := newRestartPolicy()
		h.goesLast = c.failed
		if got := h.priority(c.survey, c.waited); got != c.want {
			t.Errorf("%s: priority %q, want %q", name, got, c.want)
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
		for range 2 * firstRestartLimit {
			s.send(Surveyed{}).does(Acquire{Wait: s.wait.limit})
			s.send(Acquired{Lock: boiler}, Renewed{}, Prepared{Err: errTest, Yielded: true}, RevisionRead{}, Sent{}).does(Release{Token: boiler.Token})
			s.send(Released{}).is(Waiting).does(Report{State: api.ProgramStandby})
		}
		s.pass(minute).send(Surveyed{NoData: errTest}).finishes(0, ErrNotAcquired)
	}
}
