package compose

import (
	"fmt"
	"io"
	"net/http"
	"strings"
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
	stopped.history.stopped = true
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

// eventLog is an engine with the container "a", and these actions of it.
type eventLog []string

func (l eventLog) RoundTrip(r *http.Request) (*http.Response, error) {
	body := `[{"Id": "a", "Labels": {"` + labelProject + `": "shop", "` + labelPart + `": "web"}}]`
	if r.URL.Path == "/events" {
		body = ""
		for _, action := range l {
			body += fmt.Sprintf(`{"Action": %q, "Actor": {"ID": "a"}, "timeNano": 1}`+"\n", action)
		}
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestStopIsKnownBeforeItsEventArrives(t *testing.T) {
	usual := engine.Transport
	t.Cleanup(func() { engine.Transport = usual })
	p, _, _ := sightings(t, "", "")
	p.events = new(events)
	for actions, want := range map[string]bool{"": false, "start": false, "start stop": true, "stop start": false} {
		engine.Transport = eventLog(strings.Fields(actions))
		if got := p.JustStopped(t.Context()); got != want {
			t.Errorf("after %q: %v", actions, got)
		}
	}
	engine.Transport = eventLog{"stop"}
	p.events.forget()
	if p.JustStopped(t.Context()) {
		t.Error("a stop before this run counts")
	}
}
