package agent

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
	"github.com/edgeraft/edgeraft/raft"
)

// confirmTimeout limits the wait for a leader's word that the keys of this device are current.
const confirmTimeout = 2 * time.Second

// Token implements web.Source. A link ends when the page is closed, and when the invitation is replaced.
func (a *agent) Token() (token string, needed bool) {
	d := a.current()
	if d == nil {
		return "", a.invited()
	}
	key, _ := d.trust.Invitation()
	return key.ReadToken(a.cfg.Cluster, a.page.present.Load().Epoch()), true
}

// Changed implements web.Source.
func (a *agent) Changed() <-chan struct{} { return a.events.Changed() }

// Keys implements web.Source.
func (a *agent) Keys() web.Keys { return web.Keys{Store: a.store, Shown: a.page.present.Load().Shown} }

// Confirm implements web.Source.
func (a *agent) Confirm(ctx context.Context) error { return a.confirm(ctx, confirmTimeout) }

// confirm is Barrier, but waits neither for an election nor for the device to catch up.
func (a *agent) confirm(ctx context.Context, timeout time.Duration) error {
	if !a.page.isCurrent.Load() {
		return raft.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return a.Barrier(ctx)
}

// Facts implements web.Source.
func (a *agent) Facts(ctx context.Context) (web.Facts, error) {
	facts, err := a.facts(ctx)
	if err != nil {
		return web.Facts{}, err
	}
	status := health.PublicStatus(facts)
	f := web.Facts{
		Now: time.Now(), Cluster: a.ClusterTime(), Status: status, Past: a.history.Past(a.history.now()),
		Measured: web.Measured{Measured: a.history.Measured()}, FailedJobs: a.failedJobs(status.Queues),
	}
	f.Measured.Card = a.db.Stats().Days
	slices.Reverse(f.Measured.Card)
	if forecast := status.Storage.Forecast; forecast != nil {
		f.Measured.CardYears = forecast.Years
	}
	return f, nil
}

// failedJobs returns the oldest failed jobs of each queue. A job's value and its worker's words stay behind.
func (a *agent) failedJobs(queues []api.Queue) map[string][]web.FailedJob {
	failed := map[string][]web.FailedJob{}
	for _, q := range queues {
		if q.Failed == 0 {
			continue
		}
		jobs, _ := a.app.queues.List(q.Name, queue.Failed, 0, web.MaxFailedJobs)
		for _, j := range jobs {
			failed[q.Name] = append(failed[q.Name], web.FailedJob{ID: j.ID, ExitCode: api.ExitCodeOf(j.Reason)})
		}
	}
	return failed
}
