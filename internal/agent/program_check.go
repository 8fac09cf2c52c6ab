package agent

import (
	"context"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

const (
	// A state of up to checkBytes is hashed once in checkPeriod of cluster time. The period doubles with
	// the size, because heartbeats wait for App.Snapshot.
	checkPeriod = 16 * time.Second
	checkBytes  = 256 << 10
	// growthBytes of commands have the state measured before the period is over.
	growthBytes = 4 << 20
	// stableTrials pairs of equal snapshots show that equal states have equal bytes. A map of two keys
	// in random order passes with a chance of 1 in 2,000, and a wrong alarm needs two such devices.
	stableTrials = 32
)

// stateChecks hashes the App's state. The loop of the server owns it, except for the atomic fields.
type stateChecks struct {
	since  raft.Index // the state has not changed since this index; 0: restored, and not known yet
	time   raft.Time  // of the last entry
	grown  int        // bytes of commands since the last hash
	marked time.Time  // when the last periodic hash was taken
	looked time.Time  // the same for the last hash between two periods

	sums     atomic.Pointer[[2]health.StateSum] // the periodic one, and the one in between
	size     atomic.Int64
	stable   atomic.Bool // the trials have passed for the present difference
	unstable atomic.Bool // equal states may have different bytes, so they are not compared
}

func (c *stateChecks) changed(index raft.Index) { c.since = index }

func (c *stateChecks) forget() {
	c.since = 0
	c.time = 0
	c.marked = time.Time{}
	c.looked = time.Time{}
	c.sums.Store(&[2]health.StateSum{})
}

func (c *stateChecks) period() time.Duration {
	period := checkPeriod
	for size := c.size.Load(); size > checkBytes; size /= 2 {
		period *= 2
	}
	return period
}

// sum hashes the state. So a state that cannot be stored is found long before a snapshot is due.
func (a *programApp) sum() (sum uint32, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	data, err := a.snapshot()
	a.checks.grown = 0
	return crc32.ChecksumIEEE(data), err == nil
}

// record publishes the hash of the state at an index, and reuses that of an unchanged state.
func (a *programApp) record(slot int, index raft.Index) {
	c := &a.checks
	sums := *c.sums.Load()
	next := sums[slot]
	ok := next.From == uint64(c.since)
	if !ok {
		next.Sum, ok = a.sum()
	}
	if ok {
		sums[slot] = health.StateSum{From: uint64(c.since), To: uint64(index), Sum: next.Sum}
		c.sums.Store(&sums)
	}
}

// mark hashes the state before the first entry of each period, so all devices hash at the same index
// also in a busy cluster. A device that replays its log skips most periods.
func (a *programApp) mark(e raft.Entry) {
	c := &a.checks
	if c.since == 0 {
		c.since = e.Index - 1
	}
	period := c.period()
	ms := raft.Time(period.Milliseconds())
	if c.time != 0 && e.Time/ms != c.time/ms && time.Since(c.marked) > period/2 {
		c.marked = time.Now()
		a.record(0, e.Index-1)
	}
	c.time = e.Time
}

// look hashes a changed state between two periods, which an idle cluster needs. Devices learn of
// the same state at different indexes, so the range of an unchanged one is extended to wanted.
func (a *programApp) look(at raft.Index, wanted uint64) {
	c := &a.checks
	if c.since == 0 {
		c.since = at
	}
	switch last := c.sums.Load()[1]; {
	case last.From == uint64(c.since):
		if last.To < wanted {
			a.record(1, at)
		}
	case time.Since(c.looked) > c.period()/4 || c.grown > growthBytes:
		c.looked = time.Now()
		a.record(1, at)
	}
}

// tryStability finds out whether App.Snapshot gives equal bytes for one state.
func (a *programApp) tryStability(ctx context.Context, s *server.Server) {
	for range stableTrials {
		began := time.Now()
		equal := false
		err := s.Look(ctx, func(server.At) {
			first, _ := a.sum()
			second, _ := a.sum()
			equal = first == second
		})
		if err != nil {
			return
		}
		if !equal {
			a.checks.unstable.Store(true)
			return
		}
		clock.Sleep(ctx, time.Since(began)) // leaves the loop half of its time
	}
	a.checks.stable.Store(true)
}

// traits returns what the other devices learn about the program, or nil without one.
func (p *Program) traits() *health.App {
	if p == nil {
		return nil
	}
	c := &p.app.checks
	t := &health.App{Version: p.app.newest, Stable: c.stable.Load()}
	if !c.unstable.Load() {
		t.Sums = *c.sums.Load()
	}
	return t
}

// state returns the program's part of the status, or nil without one.
func (p *Program) state() *api.AppState {
	if p == nil {
		return nil
	}
	c := &p.app.checks
	return &api.AppState{Bytes: uint64(c.size.Load()), Version: p.app.inForce(), Compared: !c.unstable.Load()}
}

// SkipStateCheck keeps the state from being compared with that of other devices.
func (p *Program) SkipStateCheck() { p.app.checks.unstable.Store(true) }
