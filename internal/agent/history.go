package agent

import (
	"context"
	"encoding/json"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/raft"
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
		if m.Self || m.State != api.MemberAlive {
			continue
		}
		past, err := t.fetch(ctx, raft.NodeID(m.ID))
		if err == nil {
			t.Adopt(past)
			return true
		}
		t.agent.log.Debug("a device does not send its history", "device", m.Name, "error", err)
	}
	return false
}

// fetch requests the history from another device.
func (t *historyTask) fetch(ctx context.Context, from raft.NodeID) (past history.Past, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	answer, err := t.agent.current().calls.Call(ctx, from, topicHistory, nil)
	if err != nil {
		return past, err
	}
	err = json.Unmarshal(answer, &past)
	return past, err
}

// serve answers the fetch of another device.
func (t *historyTask) serve(context.Context, raft.NodeID, []byte) ([]byte, error) {
	return json.Marshal(t.Past())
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
		a.health.changed.Wake() // the status f is older than the barrier
		return
	}
	for _, m := range t.See(health.Labelled(f.Status), a.ClusterTime()) {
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
