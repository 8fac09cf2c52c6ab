package compose

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

// startLead is how long a program may have run when dockerd records its start.
const startLead = 50 * time.Millisecond

// Started returns when the present run of the project began. It is zero for a stopped project, and after an error.
func (p *Project) Started(ctx context.Context) time.Time {
	all, _, _ := p.observe(ctx) // it returns none after an error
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
		if crashed := last.details.State.ExitCode != 0 && last.signal == ""; !crashed {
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
