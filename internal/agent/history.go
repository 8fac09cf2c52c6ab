package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
)

const (
	// catchUpTimeout limits the time in which the state catches up with a new leader.
	catchUpTimeout = time.Second
	// fetchTimeout and maxFetches limit the requests of a restarted device for the history.
	fetchTimeout = 5 * time.Second
	maxFetches   = 6
)

// historyTask keeps the history that the web page shows. After a start of the agent it fetches the
// earlier history from another device.
type historyTask struct {
	history.Chronicle
	agent   *agent
	members chan []api.Member // for the fetch; without a buffer
	leader  string            // the one with which the state was last up to date; used by healthTask alone
}

func (t *historyTask) run(ctx context.Context) error {
	for range maxFetches {
		select {
		case members := <-t.members:
			if t.fetchFrom(ctx, members) {
				return nil
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// fetchFrom adds the history of the first member that sends it.
func (t *historyTask) fetchFrom(ctx context.Context, members []api.Member) (fetched bool) {
	for _, m := range members {
		if m.Self || m.State != api.MemberAlive || web.Host(m.Address) == "" {
			continue
		}
		past, err := t.fetch(ctx, web.Host(m.Address))
		if err == nil {
			t.Adopt(past)
			return true
		}
		t.agent.log.Debug("a device does not send its history", "device", m.Name, "error", err)
	}
	return false
}

// fetch requests the history from the web page of another device.
func (t *historyTask) fetch(ctx context.Context, host string) (past history.Past, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d%s", host, t.agent.pagePort(), web.PastPath), nil)
	if err != nil {
		return past, err
	}
	r.Close = true
	if token, _ := t.agent.Token(); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return past, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return past, fmt.Errorf("it answers %s", answer.Status)
	}
	err = json.NewDecoder(io.LimitReader(answer.Body, history.MaxBytes)).Decode(&past)
	return past, err
}

// update records a new status, and reports the locks that have moved.
func (t *historyTask) update(ctx context.Context, f health.Facts) {
	a := t.agent
	if leader := f.Status.Cluster.Leader; leader != t.leader {
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		if leader != "" && a.Barrier(ctx) != nil {
			return // the next update tries again
		}
		t.leader = leader
		a.health.changed.wake() // the status f is older than the barrier
		return
	}
	for _, m := range t.See(f.Status, a.ClusterTime()) {
		a.log.Info(m.Text, "lock", m.Lock.Name, "device", m.Lock.Owner, "token", m.Lock.Token)
		event := clusterEvent(api.EventLock, f.Status)
		event.Lock, event.Text = &m.Lock, m.Text
		a.events.Publish(stateEvent(f.Status), event)
	}
	traffic, disk := f.Status.Traffic, a.db.Stats()
	t.Measure(f.Now, history.Counters{TrafficBytes: traffic.SentBytes + traffic.ReceivedBytes, Writes: disk.Saves, Writing: disk.Saving})
	// Only the web page shows the history, so it is not fetched before the page is open.
	if f.Status.Cluster.Leader != "" && a.pagePort() != 0 {
		select {
		case t.members <- f.Status.Members:
		default: // run is busy, or has ended
		}
	}
}
