package server

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// When a leader lets commands wait, so that they share a flush.
//
// A client that waits for each answer sends its next command just after a commit.
// By then the disks have started on the commands that came during the last flush.
// So such clients split into two groups that take turns, and each write takes two
// flushes. A leader avoids this if it starts the next batch only when the last one is
// committed and its clients are back. The leader decides for all members, because
// only it sees the commit, and one batch keeps their disks in phase.
//
// Waiting only delays commands that come at random times. So the leader always counts
// how many clients are back soon after a commit, and waits only while most are.

const (
	// minGatherFlush is the shortest flush that is worth a wait. With faster disks it
	// gains more to let processors and disks work at the same time.
	minGatherFlush = 5 * time.Millisecond
	// maxGatherWait limits the wait for clients after a commit.
	maxGatherWait = 20 * time.Millisecond
	// overdueRounds is the number of usual rounds after which a batch is overdue, and
	// no command waits for it. A save that also compacts the log takes two.
	overdueRounds = 3
	// maxGatherHold is the time after which any batch is overdue.
	maxGatherHold = 250 * time.Millisecond
	// minReturning is the share of clients that must be back in time. From there on,
	// a wait of half a round gains more than it costs. Commands at random times reach
	// at most one half.
	minReturning = 2.0 / 3
	// gatherMemory is the number of commits that the averages roughly cover.
	gatherMemory = 8
)

// gatherer decides when a leader releases commands. It has no clock and no I/O.
// Times count from any fixed moment. It cannot tell clients apart: any new entry
// counts as the return of a client.
type gatherer struct {
	seen  raft.Backlog  // at the last step
	began time.Duration // start of the round: the last commit, or a later release to idle disks
	round time.Duration // average time from there to the next commit

	expected int           // clients that have their answer, and are not back yet
	until    time.Duration // latest end of the wait for them
	heard    time.Duration // time of the last commit or return
	pause    time.Duration // time after heard that ends the wait early

	answered float64 // fading count of committed entries
	returned float64 // fading count of clients that were back in time
	pays     bool    // waiting pays, as of the last commit
}

// gatherPlan is the result of a step.
type gatherPlan struct {
	hold   bool          // the gathered commands wait further
	gather bool          // new commands wait for the next step
	again  time.Duration // time of the next step at the latest; 0: none is needed
}

// step takes the leader's backlog, and the duration of its last flush.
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

	// A round also has the network's delay, and the leader's own flush may be slower
	// than those of the quorum. Only the shorter of both is surely saved by a wait.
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
