package replica_test

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// silence is the time after which the others notice that a device is off or cut off.
	silence = 2 * time.Second
	// quorumTimeout ends a request that reaches no quorum.
	quorumTimeout = 5 * time.Second
)

// isolate pulls the cable of a device.
func (w *world) isolate(d *device) {
	w.note("%s: CUT OFF", d)
	d.unlink()
	d.isolated = true
	w.broadcast()
}

func (w *world) reconnect(d *device) {
	if !d.isolated {
		return
	}
	w.note("%s: CONNECTED", d)
	d.isolated = false
	d.linkedAt = time.Now()
	w.broadcast()
}

// linked reports whether the agent of a device can exchange messages.
func (d *device) linked() bool { return d.on() && !d.isolated }

// unlink is called before a device loses its power or its network.
func (d *device) unlink() {
	if d.linked() {
		d.goneAt = time.Now()
	}
}

// heardSince reports whether the others have taken a device for alive at any time since an instant.
func (d *device) heardSince(at time.Time) bool { return d.linked() || at.Sub(d.goneAt) < silence }

// steadySince reports whether a device has had prompt answers from a quorum ever since an instant.
func (d *device) steadySince(at time.Time) bool {
	c := &d.w.cluster
	return d.linked() && !d.linkedAt.After(at) && !c.outage && c.delayed == 0 && !c.troubled.After(at)
}

// noise returns a time below limit. It depends on nothing that the order of goroutines could change, and differs
// enough that two devices seldom act at the same instant.
func (a *agent) noise(what string, at time.Time, limit time.Duration) time.Duration {
	return time.Duration(crc32.ChecksumIEEE(fmt.Append(nil, a.w.seed, a.name, what, at.Sub(a.w.began)))) % limit
}

// travel takes the time of one message, which counts for the fuse.
func (a *agent) travel(ctx context.Context, what string) error {
	a.w.locked(func() {
		if a.fuse--; a.fuse == 0 {
			a.blow()
		}
	})
	return a.pass(ctx, what)
}

// pass is travel for the messages that a device sends all the time. They would use up each fuse.
func (a *agent) pass(ctx context.Context, what string) error {
	if a.tripped() {
		a.w.locked(a.blow)
		<-a.power.Done()
	}
	pause(ctx, time.Millisecond+a.noise(what, time.Now(), 4*time.Millisecond))
	return cmp.Or(ctx.Err(), a.power.Err())
}

// withQuorum runs do under the lock of the world, as soon as the device reaches a quorum.
func (a *agent) withQuorum(ctx context.Context, do func()) error {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	reached := a.w.until(ctx, func() bool {
		if a.power.Err() != nil {
			return true
		}
		if a.isolated || a.w.cluster.outage {
			return false
		}
		do()
		return true
	})
	if !reached {
		return raft.ErrNoLeader
	}
	return a.power.Err()
}

// ClusterTime, Barrier and Propose implement lock.Node.
func (a *agent) ClusterTime() raft.Time { return a.w.clusterTime() }

func (a *agent) Barrier(ctx context.Context) error {
	if err := a.pass(ctx, "read"); err != nil {
		return err
	}
	return a.withQuorum(ctx, func() { a.w.cluster.lessor.AcceptRead(raft.NodeID(a.id), a.w.clusterTime()) })
}

func (a *agent) Propose(ctx context.Context, command []byte) (result envelope.Result, err error) {
	if race, ok := ctx.Value(raceKey{}).(*race); ok {
		pause(ctx, time.Until(race.arrival(a)))
	}
	if err := a.travel(ctx, "propose"); err != nil {
		return result, err
	}
	unreached := a.withQuorum(ctx, func() {
		late := a.w.cluster.delay
		if late.by == 0 || (late.onlyData && ctx.Value(dataKey{}) == nil) {
			result, err = a.w.commit(a.device, command)
			return
		}
		a.w.cluster.delay = delay{}
		a.w.commitLate(a.device, command, late.by)
		err = raft.ErrOutcomeUnknown
	})
	if unreached != nil {
		return result, unreached
	}
	if a.travel(ctx, "outcome") != nil {
		return result, raft.ErrOutcomeUnknown
	}
	var cutOff bool
	if a.w.locked(func() { cutOff = a.isolated }); cutOff {
		return result, raft.ErrOutcomeUnknown
	}
	return result, err
}

type (
	// dataKey marks the context of a change of the data set.
	dataKey struct{}
	// raceKey has the race in the context of an acquire.
	raceKey struct{}
)

// race makes a seed replay. lock.Agent waits for an unseeded random time before it takes a free lock. So the network
// holds the proposal back until the longest such wait is over, and the seed and the priority order the devices.
type race struct {
	handicap time.Duration
	// The wait lies between the agent's last two looks at the lock.
	waitBegan, looked time.Time
}

// longestWait is that of lock.Agent for the priority "failed".
const longestWait = ttl / 8

func (r *race) look() error {
	r.waitBegan = r.looked
	r.looked = time.Now()
	return nil
}

func (r *race) arrival(a *agent) time.Time {
	return r.waitBegan.Add(longestWait + r.handicap + a.noise("race", r.waitBegan, 30*time.Millisecond))
}
