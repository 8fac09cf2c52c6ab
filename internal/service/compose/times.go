package compose

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

// startLead is how long a program may have run when dockerd records its start.
const startLead = 50 * time.Millisecond

// Started returns when the present run of the project began. It is zero for a stopped project, and after an error.
func (p *Project) Started(ctx context.Context) time.Time {
	all, _ := p.observe(ctx) // it returns none after an error
	recorded := startOf(all)
	if recorded.IsZero() {
		return recorded
	}
	var pids []int
	for _, s := range all {
		pids = append(pids, s.details.State.Pid)
	}
	// On a busy device the record is later still, but the kernel knows the start of a process that lives.
	return slices.MinFunc([]time.Time{recorded.Add(-startLead), proctree.FirstStart(pids)}, time.Time.Compare)
}

// startOf also counts a container that has ended, if it started while the running ones were down. It may be a job that
// has prepared their data.
func startOf(all []observation) time.Time {
	all = slices.DeleteFunc(slices.Clone(all), func(s observation) bool { return s.details.State.StartedAt.IsZero() })
	if len(all) == 0 {
		return time.Time{}
	}
	slices.SortFunc(all, func(a, b observation) int { return a.details.State.StartedAt.Compare(b.details.State.StartedAt) })
	first := slices.IndexFunc(all, func(s observation) bool { return s.details.State.Pid != 0 })
	if first < 0 {
		last := all[len(all)-1]
		if crashed := last.details.State.ExitCode != 0 && !last.history.signalled && !last.history.stopped; !crashed {
			return time.Time{}
		}
		return last.details.State.StartedAt
	}
	down := all[first].details.State.FinishedAt
	if down.IsZero() {
		down = all[first].details.Created
	}
	for first > 0 && all[first-1].details.State.StartedAt.After(down) {
		first--
	}
	return all[first].details.State.StartedAt
}

// JustStopped reports whether a container was stopped, and Watch has yet to hear of it. dockerd has that event before
// `docker stop` returns.
func (p *Project) JustStopped(ctx context.Context) bool {
	all, _ := p.containers(ctx) // it returns none after an error
	last := p.lastEvents(ctx, "start", "stop")
	return slices.ContainsFunc(all, func(c container) bool {
		e := last[c.ID]
		return e.Action == "stop" && time.Unix(0, e.TimeNano).After(p.events.began())
	})
}

// lastEvents returns the last event of these kinds for each container, or none after an error.
func (p *Project) lastEvents(ctx context.Context, kinds ...string) map[string]event {
	log, _ := p.pastEvents(ctx, kinds...)
	last := map[string]event{}
	for _, e := range log {
		last[e.Actor.ID] = e
	}
	return last
}

// pastEvents returns the events of these kinds in their order. dockerd keeps 256 events.
func (p *Project) pastEvents(ctx context.Context, kinds ...string) ([]event, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	body, err := open(ctx, "/events?since=1&until="+eventTime(time.Now())+"&"+p.wideFilter(kinds...))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	log := slices.Collect(readEvents(io.LimitReader(body, maxAnswerBytes)))
	return log, ctx.Err()
}
