package server

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// When a leader lets commands wait, so that they share a flush.
//
// A client that waits for each answer sends its next command just after a commit. By then the disks have started on the
// commands that came during the last flush. So such clients split into two groups that take turns, and each write takes
// two flushes. A leader avoids this if it starts the next batch only when the last batch is committed and its clients
// are back. The leader decides for all members, because only the leader sees the commit, and one batch keeps their
// disks in phase.
//
// Commands that come at random times gain nothing from a wait, and are only delayed. So the leader always counts how
// many clients are back soon after a commit, and waits only while most clients are.

const (
	// minGatherFlush is the shortest flush that is worth a wait. With faster disks, more is gained if processors and
	// disks work at the same time.
	minGatherFlush = 5 * time.Millisecond
	// maxGatherWait limits the wait for clients after a commit.
	maxGatherWait = 20 * time.Millisecond
	// overdueRounds is the number of usual rounds after which a batch is overdue, and no command waits for it. A save
	// that also compacts the log takes two rounds.
	overdueRounds = 3
	// maxGatherHold is the time after which any batch is overdue.
	maxGatherHold = 250 * time.Millisecond
	// minReturning is the share of clients that must be back in time. From this share on, a wait of half a round gains
	// more than it costs. Commands at random times reach a share of at most one half.
	minReturning = 2.0 / 3
	// gatherMemory is the number of commits that the averages roughly cover.
	gatherMemory = 8
)

// gatherer decides when a leader releases commands. It has no clock and no I/O.
// Times count from any fixed moment. It cannot tell clients apart: any new entry
// counts as the return of a client.
type gatherer struct {
	// seen is the backlog at the last step.
	seen raft.Backlog
	// began is the start of the round: the last commit, or a later release to idle disks.
	began time.Duration
	// round is the average time from began to the next commit.
	round time.Duration

	// expected counts the clients that have their answer, and are not back yet.
	expected int
	// until is the latest end of the wait for those clients.
	until time.Duration
	// heard is the time of the last commit, or of the last return of a client.
	heard time.Duration
	// pause is the time after heard at which the wait ends early.
	pause time.Duration

	// answered is a decaying count of the committed entries.
	answered float64
	// returned is a decaying count of the clients that were back in time.
	returned float64
	// pays means that waiting is worthwhile. commit sets it anew, and a large or overdue batch clears it.
	pays bool
}

// gatherPlan is the result of a step.
type gatherPlan struct {
	// hold means that the gathered commands keep waiting.
	hold bool
	// gather means that new commands wait for the next step.
	gather bool
	// again is the latest time of the next step, or 0 if no step is needed.
	again time.Duration
}

// step decides what happens to the commands. It takes the leader's backlog, and the duration of the leader's last
// flush.
func (g *gatherer) step(now time.Duration, b raft.Backlog, flush time.Duration) gatherPlan {
	if g.seen == (raft.Backlog{}) {
		g.seen = b
		g.began = now
	}
	g.arrive(now, int(b.Last-g.seen.Last))
	if b.Commit > g.seen.Commit {
		g.commit(now, int(b.Commit-g.seen.Commit), flush)
	}
	if b.Large {
		// Followers would store the batch with several flushes anyway.
		g.returned = 0
		g.pays = false
	}
	if g.seen.Released == b.Commit {
		g.began = now // the disks are idle
	}
	plan := g.plan(now, b)
	g.seen = b
	if !plan.hold {
		g.seen.Released = b.Last
	}
	return plan
}

// arrive counts n new entries.
func (g *gatherer) arrive(now time.Duration, n int) {
	if now >= g.waitEnds() {
		g.expected = 0
	}
	if back := min(n, g.expected); back > 0 {
		g.expected -= back
		g.returned += float64(back)
		g.heard = now
	}
}

// commit counts n committed entries, and starts the wait for their clients.
func (g *gatherer) commit(now time.Duration, n int, flush time.Duration) {
	const fade = 1 - 1.0/gatherMemory
	g.pays = g.returned > minReturning*g.answered
	g.returned *= fade
	g.answered = g.answered*fade + float64(n)

	g.round += (min(now-g.began, maxGatherHold) - g.round) / gatherMemory
	g.began = now

	// A round also includes the network's delay, and the leader's own flush may be slower than the flushes of the
	// quorum. A wait surely saves only the shorter of a round and a flush.
	wait := min(g.round/2, flush/2, maxGatherWait)
	if flush < minGatherFlush {
		wait = 0
	}
	g.expected += n
	g.until = now + wait
	g.heard = now
	g.pause = flush / 3
}

// waitEnds returns the end of the wait for clients.
func (g *gatherer) waitEnds() time.Duration { return min(g.until, g.heard+g.pause) }

// plan holds the gathered commands while the last batch is being stored, and then while its clients are expected back.
// An overdue batch ends the gathering, so that no command waits for a stuck disk.
func (g *gatherer) plan(now time.Duration, b raft.Backlog) gatherPlan {
	due := g.began + min(overdueRounds*g.round, maxGatherHold)
	storing := b.Released > b.Commit
	switch {
	case !g.pays:
		return gatherPlan{}
	case storing && now >= due:
		g.pays = false
		return gatherPlan{}
	case storing:
		return gatherPlan{gather: true, hold: true, again: due}
	case b.Last == b.Released:
		return gatherPlan{gather: true}
	case g.expected > 0 && now < g.waitEnds():
		return gatherPlan{gather: true, hold: true, again: g.waitEnds()}
	}
	return gatherPlan{gather: true, again: due}
}
