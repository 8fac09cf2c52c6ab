package raft

// Time is cluster time in milliseconds. It counts the time since the founding
// during which the cluster had a quorum. The leader stamps each entry with it, so
// every device expires the same keys at the same place in the log. No wall clock
// is involved.
//
// A leader counts for Config.Holdover after it has heard a majority, and a
// follower for as long after it has heard the leader's clock. Then the count stops.
//
// Cluster time may lag, for example after all devices were off, but it never
// runs ahead. Between two entries of a log, it advances by at most the real time
// between their appends, as measured by the monotonic clocks of the leaders.
// This holds because a device adopts the leader's clock only if its own log is a
// prefix of the leader's log, and continues the count from there.
type Time uint64

// maxTime limits cluster time, so that sums do not overflow. The clock stops at
// this value.
const maxTime = Time(1) << 62

// clusterClock is this device's knowledge of cluster time. It is always valid
// for the log of this device, in the sense above.
type clusterClock struct {
	now  Time // the device's own clock
	base Time // cluster time when the device's own clock was at
	at   Time
	term Term // term of the leader that sent base; on a leader, its own term

	holdover Time
	until    Time // the count stops when the device's own clock is here
}

// read rounds down. The real time between two readings is at least their
// difference minus one millisecond. Without this, rounding errors would add up
// with each change of leader.
func (k *clusterClock) read() Time { return k.readAt(min(k.now, k.until)) }

func (k *clusterClock) readAt(own Time) Time { return k.base + max(own-k.at, 1) - 1 }

func (k *clusterClock) set(t Time, term Term) {
	k.base, k.at, k.term = t, k.now, term
	k.until = k.now + k.holdover
}

// extend lets the count go on for another holdover. The time for which it has
// stood still is left out.
func (k *clusterClock) extend() {
	k.at += k.now - min(k.now, k.until)
	k.until = k.now + k.holdover
}

// hear adopts the clock of the leader of a term. An earlier time from the same
// leader is ignored, because its message is late.
func (k *clusterClock) hear(t Time, term Term) {
	if term != k.term || t >= k.base {
		k.set(t, term)
	}
}

// SetNow sets the time of the device's monotonic clock, in milliseconds since
// any moment. Call it before each input. Otherwise entries get an earlier time,
// and their keys expire too early by the same amount. A clock that goes back
// counts as stopped.
func (c *Core) SetNow(now Time) { c.clock.now = max(c.clock.now, now) }

// ClusterTime returns cluster time. On a leader it is the time that a new entry
// would get. On other devices it is an estimate.
func (c *Core) ClusterTime() Time { return min(max(c.clock.read(), c.log.lastTime()), maxTime) }

// ClusterTimeLimit returns the cluster time at which the count stops, unless this
// device gets another sign of a quorum.
func (c *Core) ClusterTimeLimit() Time {
	return min(max(c.clock.readAt(c.clock.until), c.log.lastTime()), maxTime)
}

// noteAnswer keeps a leader's clock running while a majority answers. The age of an
// answer is measured by the clock, because a suspended process skips its ticks.
func (c *Core) noteAnswer(from *progress) {
	from.freshUntil = c.clock.now + c.clock.holdover/2
	if c.quorum(func(p *progress) bool { return c.clock.now < p.freshUntil }) {
		c.clock.extend()
	}
}

// hearClock adopts the clock from a request of this term's leader, if the log of
// this device is a prefix of the leader's log. Otherwise the device keeps its
// clock, which fits its own log.
func (c *Core) hearClock(t Time) {
	if c.verified >= c.log.last() {
		c.clock.hear(max(t, c.log.lastTime()), c.hard.Term)
	}
}
