package agent

import (
	"context"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// probePause is the least time between two rounds of probes.
	probePause = 5 * time.Second
	// narrowAfter is the number of failed probes in a row that random loss hardly explains.
	narrowAfter = 2
)

// pathTask finds the members whose path drops large packets. Heartbeats pass there, so such a member
// looks alive while its log stands still. The leader probes only the members that are stuck.
type pathTask struct {
	agent    *agent
	statuses chan api.Status // without a buffer

	mu       sync.Mutex
	failures map[string]int // in a row, by member; only run replaces it
}

func newPathTask(a *agent) *pathTask { return &pathTask{agent: a, statuses: make(chan api.Status)} }

// update never blocks.
func (t *pathTask) update(s api.Status) {
	select {
	case t.statuses <- s:
	default: // a later status will do
	}
}

func (t *pathTask) run(ctx context.Context) error {
	var last uint64 // the end of the log in the round before
	var began time.Time
	for {
		select {
		case s := <-t.statuses:
			if time.Since(began) >= probePause {
				began = time.Now()
				t.probeStuck(ctx, s, last)
				last = s.Node.Last
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// probeStuck probes the members that still lack the entry at index due.
func (t *pathTask) probeStuck(ctx context.Context, s api.Status, due uint64) {
	failures := map[string]int{}
	d := t.agent.current()
	for _, m := range s.Members {
		stuck := m.Lag != nil && s.Node.Last-*m.Lag < due
		aliveOverUDP := m.Transport == "udp" && m.State == api.MemberAlive
		if d == nil || !stuck || !aliveOverUDP {
			continue
		}
		if p := d.probe(ctx, raft.Member{ID: raft.NodeID(m.ID)}); p.RoundTripUS != 0 && !p.FullPasses {
			failures[m.ID] = t.failures[m.ID] + 1
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failures = failures
}

// narrow returns the IDs of the members that answer only short packets.
func (t *pathTask) narrow() (ids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, n := range t.failures {
		if n >= narrowAfter {
			ids = append(ids, id)
		}
	}
	return ids
}
