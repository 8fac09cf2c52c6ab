package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/tolerance"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// reachEvery is the pause between two probes of a voter that answers, and reachRetry that of one
	// that does not.
	reachEvery = time.Minute
	reachRetry = 15 * time.Second
	// reachTimeout is the time for the echo on one link. It lets comms search for a new address.
	reachTimeout = 4 * time.Second
	// reachPatience is the time after which a path counts as cut. Before that, the leader has told of a
	// device that is merely off.
	reachPatience = 30 * time.Second
	// shortProbes is the number of short probes after one of full size has passed. Some tunnels drop only long packets.
	shortProbes = 9
)

// reachTask finds out which other voters this one reaches. Followers send each other nothing until the
// leader fails, and then it is too late to notice.
type reachTask struct {
	probe       func(ctx context.Context, id raft.NodeID, full bool) tolerance.Path
	lacksBroker func() bool
	best        tolerance.Path // that the transports of this device allow
	pace        pace.Pace
	judge       wakeup.Signal
	changed     wakeup.Signal // there is a new status

	mu     sync.Mutex
	voters map[string]bool // see otherVoters
	known  map[string]tolerance.Probes
}

func newReachTask(d *device) *reachTask {
	t := &reachTask{probe: d.comms.findPath, lacksBroker: d.comms.lacksBroker, best: tolerance.Direct, pace: d.cfg.Pace(), judge: d.judge, changed: wakeup.New()}
	if d.comms.udp == nil {
		t.best = tolerance.Brokered
	}
	return t
}

// otherVoters returns the IDs of the voters whose paths count, and whether to probe each now. A missing
// echo speaks against a path only while the leader hears both ends.
func otherVoters(s api.Status) map[string]bool {
	voters := slices.DeleteFunc(slices.Clone(s.Members), func(m api.Member) bool { return m.Role != raft.Voter.String() })
	self := slices.IndexFunc(voters, func(m api.Member) bool { return m.Self })
	if self < 0 || len(voters) < health.RedundantVoters {
		return nil
	}
	heard := s.Cluster.Leader != "" && voters[self].State == api.MemberAlive
	others := map[string]bool{}
	for _, m := range slices.Delete(voters, self, self+1) {
		others[m.ID] = heard && m.State == api.MemberAlive
	}
	return others
}

// update never blocks.
func (t *reachTask) update(s api.Status) {
	voters := otherVoters(s)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !maps.Equal(voters, t.voters) {
		t.voters = voters
		t.changed.Wake()
	}
}

// run probes all paths anew whenever a voter comes or goes.
func (t *reachTask) run(ctx context.Context) error {
	for ctx.Err() == nil {
		round, end := context.WithCancel(ctx)
		var watchers sync.WaitGroup
		for _, id := range t.beginRound() {
			watchers.Go(func() { t.watch(round, id) })
		}
		select {
		case <-t.changed:
		case <-ctx.Done():
		}
		end()
		watchers.Wait()
	}
	return nil
}

// beginRound forgets former voters, and returns those to probe.
func (t *reachTask) beginRound() (ids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := map[string]tolerance.Probes{}
	for id, present := range t.voters {
		p, ok := t.known[id]
		if !ok {
			p.Possible = t.best
		}
		if present {
			ids = append(ids, id)
		} else {
			p = p.Interrupted()
		}
		known[id] = p
	}
	t.known = known
	t.judge.Wake()
	return ids
}

// watch probes one voter until ctx ends.
func (t *reachTask) watch(ctx context.Context, id string) {
	passed := 0 // direct probes in a row
	for {
		began := time.Now()
		found := t.probe(ctx, raft.NodeID(id), passed%(shortProbes+1) == 0)
		if ctx.Err() != nil {
			return
		}
		passed++
		if found != tolerance.Direct {
			passed = 0
		}
		took := time.Since(began)
		if t.lacksBroker() { // not all paths were tried, so the doubt stays
			took = 0
		}
		pause := reachEvery
		switch reach := t.record(id, found, took); {
		case reach.InDoubt():
			continue
		case found == tolerance.None:
			pause = reachRetry
		}
		if !clock.Sleep(ctx, t.pace.Stretch(pause)) {
			return
		}
	}
}

func (t *reachTask) record(id string, found tolerance.Path, took time.Duration) tolerance.Reach {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.known[id]
	after := before.After(found, took, t.pace.Extend(reachPatience))
	t.known[id] = after
	if after.Reach != before.Reach {
		t.judge.Wake()
	}
	return after.Reach
}

// reach returns health.Traits.Reach.
func (t *reachTask) reach() map[string]tolerance.Reach {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string]tolerance.Reach{}
	for id, p := range t.known {
		all[health.TraitID(id)] = p.Reach
	}
	return all
}

// findPath returns the best path on which a device answers now. With full, a direct path must also carry
// the longest packets.
func (t *transports) findPath(ctx context.Context, id raft.NodeID, full bool) tolerance.Path {
	direct := func(ctx context.Context) error {
		err := t.PingOver(ctx, id, t.udp.Name()) // so a dead path costs only short packets
		if err == nil && full {
			_, err = t.Ping(ctx, id, true)
		}
		return err
	}
	brokered := func(ctx context.Context) error { return t.PingOver(ctx, id, t.mqtt.Name()) }
	switch {
	case t.udp != nil && passes(ctx, direct):
		return tolerance.Direct
	case t.mqtt != nil && passes(ctx, brokered):
		return tolerance.Brokered
	}
	return tolerance.None
}

// passes takes reachTimeout for every failure, so its caller may try again at once.
func passes(ctx context.Context, ping func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	err := ping(ctx)
	if err != nil {
		<-ctx.Done()
	}
	return err == nil
}

// lacksBroker reports whether this device waits for its broker, which has a finding of its own.
func (t *transports) lacksBroker() bool { return t.mqtt != nil && !t.mqtt.Status().Connected }
