package compose

import (
	"testing"
	"time"
)

func TestStartOfAProject(t *testing.T) {
	at := func(second int64) time.Time {
		if second == 0 {
			return time.Time{}
		}
		return time.Unix(second, 0)
	}
	const runs = 7
	one := func(created, started, finished int64, pid int) (s observation) {
		s.details.Created = at(created)
		s.details.State.StartedAt = at(started)
		s.details.State.FinishedAt = at(finished)
		s.details.State.Pid = pid
		return s
	}
	crashed := one(1, 15, 16, 0)
	crashed.details.State.ExitCode = 137
	stopped := crashed
	stopped.signal = "15"
	for name, c := range map[string]struct {
		all  []observation
		want int64
	}{
		"only created":            {[]observation{one(10, 0, 0, 0)}, 0},
		"the first of two":        {[]observation{one(10, 13, 0, runs), one(10, 12, 0, runs)}, 12},
		"a job came first":        {[]observation{one(10, 15, 0, runs), one(10, 11, 14, 0)}, 11},
		"a job after a stop":      {[]observation{one(1, 15, 9, runs), one(1, 11, 14, 0)}, 11},
		"one part stays stopped":  {[]observation{one(1, 15, 9, runs), one(1, 2, 10, 0)}, 15},
		"it has crashed at once":  {[]observation{crashed, one(1, 2, 10, 0)}, 15},
		"it was stopped":          {[]observation{stopped, one(1, 2, 10, 0)}, 0},
		"one part has run always": {[]observation{one(1, 15, 9, runs), one(1, 2, 0, runs)}, 2},
	} {
		if got := startOf(c.all); !got.Equal(at(c.want)) {
			t.Errorf("%s: %d, want %d", name, got.Unix(), c.want)
		}
	}
}
