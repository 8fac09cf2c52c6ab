package raft

import "math"

// How a follower detects the loss of its leader.
//
// A living leader sends a heartbeat every HeartbeatTicks. If a heartbeat is
// late, the follower asks the leader for a sign of life: it sends a pre-vote
// request, and a leader answers with a heartbeat at once. The follower repeats
// the request until the silence has lasted for lossTicks. Then the leader counts
// as lost. The follower grants pre-votes (§9.6), and campaigns when its turn
// comes.
//
// A report that the leader is gone (SuspectLeader) shortens this to the time of
// one answer. Reports can be forged. So a report alone never ends the trust in a
// leader, but an unanswered request does.
//
// None of this affects safety. Pre-votes are no promises, votes and commits
// depend only on quorums, and reads are confirmed by a round of heartbeats and
// not by a lease (§6.4).

const (
	// suspectTicks is the time that a leader has to answer after a report that it
	// is gone.
	suspectTicks = 2
	// hintCooldown is the time after a false report in which further reports are
	// ignored, in election timeouts. Without it, during a flood of false reports,
	// each lost answer would cause an election.
	hintCooldown = 10
	// silenceMemory is the number of heartbeat intervals after which the longest
	// known silence of a living leader is reduced by a tenth of a heartbeat.
	silenceMemory = 100
)

// leaderWatch is a follower's knowledge of its leader's silence.
type leaderWatch struct {
	askAt     int  // ticks of silence until the next request
	expectAt  int  // the same while a proposal waits, if that is sooner
	suspected bool // the leader was reported gone
	reported  Term // term of the last report; 0 after it turned out to be false
	cooldown  int  // ticks until reports are accepted again
	lost      Term // term of the last lost leader
	// longest is the longest recent silence of a living leader, in ticks. Silence
	// comes from lost packets, or from devices without enough processor time.
	longest int
	calm    int // ticks since longest changed

	waited     patience
	unanswered int // requests for a sign of life since the last message of a leader
}

// questionTicks returns the time between two requests to a silent leader. One
// tick would be too short: the ticks of two devices are not in phase, so a
// punctual heartbeat may seem one tick late.
func (c *Core) questionTicks() int { return max(c.cfg.HeartbeatTicks/5, 2) }

// lossTicks returns the silence after which a leader counts as lost. It is half
// of the election timeout, and long enough for at least three requests. If
// living leaders were silent for longer, it grows up to the whole election
// timeout.
func (c *Core) lossTicks() int {
	q := c.questionTicks()
	return min(max(c.cfg.HeartbeatTicks+4*q-1, c.watch.longest+3*q, c.cfg.ElectionTicks/2), c.cfg.ElectionTicks)
}

// hearsLeader reports whether this device is a leader, or trusts a leader. Then
// it does not vote for another candidate. With PreVote and CheckQuorum, this
// prevents disturbance by a server that merely cannot hear the leader (§4.2.3,
// §9.6).
func (c *Core) hearsLeader() bool {
	return c.role == Leader || c.leader != "" && c.elapsed < c.lostAt
}

// watchLeader starts to count the silence of the leader.
func (c *Core) watchLeader() {
	if c.watch.lost == c.hard.Term {
		// The leader counted as lost, but is alive.
		c.watch.longest, c.watch.calm, c.watch.lost = c.cfg.ElectionTicks, 0, 0
	}
	c.led.heard = c.clock.now
	c.watch.suspected = false
	c.watch.askAt = c.cfg.HeartbeatTicks + c.questionTicks()
	c.watch.expectAt = math.MaxInt
	c.elapsed = 0
	c.expectAnswer()
	if c.Removed() {
		c.watch.askAt = math.MaxInt // members do not answer a removed device
	}
	c.lostAt = c.lossTicks()
	c.timeout = c.lostAt + c.turn()
}

// expectAnswer brings the next request forward while a recent proposal waits. If
// the leader died after it received the proposal, only a further packet makes its
// kernel report the closed port.
func (c *Core) expectAnswer() {
	list := c.proposals.list
	if len(list) > 0 && list[len(list)-1].age < c.cfg.HeartbeatTicks {
		c.watch.expectAt = min(c.watch.expectAt, c.elapsed+c.questionTicks())
	}
}

// nextQuestion returns the ticks of silence until the next request.
func (c *Core) nextQuestion() int {
	if len(c.proposals.list) == 0 {
		return c.watch.askAt
	}
	return min(c.watch.askAt, c.watch.expectAt)
}

// heardLeader notes a message of the leader.
func (c *Core) heardLeader() {
	w := &c.watch
	w.calm += c.elapsed
	switch {
	case c.elapsed > w.longest:
		w.longest, w.calm = c.elapsed, 0
	case w.calm >= silenceMemory*c.cfg.HeartbeatTicks:
		w.longest, w.calm = max(w.longest-c.questionTicks()/2, 0), 0
	}
	if w.reported != 0 && w.reported == c.hard.Term {
		w.reported, w.cooldown = 0, hintCooldown*c.cfg.ElectionTicks
	}
	if w.unanswered > 1 { // this message answers only one request, so a gap has ended
		c.repeatRequests()
	}
	w.unanswered = 0
	w.waited = 0
	c.watchLeader()
}

// askLeader asks a silent leader for a sign of life. The pauses grow with the
// silence.
func (c *Core) askLeader() {
	pause := max(c.questionTicks(), c.elapsed/8)
	if c.watch.suspected {
		pause = 1
	}
	c.watch.askAt = c.elapsed + pause
	c.watch.expectAt = math.MaxInt
	c.watch.unanswered++
	c.sendAs(c.leader, c.preVoteRequest(), false) // the questions have their own pace
}

// SuspectLeader handles a report that a device is gone. For example, the
// device's kernel reported a closed port, or an MQTT broker reported the end of
// its connection. If the device is the leader of this follower, the follower
// asks all voters for a pre-vote. A living leader answers with a heartbeat. The
// other followers then probe the leader too.
func (c *Core) SuspectLeader(id NodeID) {
	if c.leader == id && c.suspect() {
		c.campaign(c.preVoteRequest())
	}
}

// suspect gives the leader suspectTicks to answer. It reports whether the
// suspicion is new.
func (c *Core) suspect() bool {
	w := &c.watch
	if c.role != Follower || c.leader == "" || w.suspected || w.cooldown > 0 || !c.mayCampaign() {
		return false
	}
	w.suspected, w.reported, w.askAt = true, c.hard.Term, c.elapsed+1
	c.lostAt = min(c.lostAt, c.elapsed+suspectTicks)
	c.timeout = c.lostAt + c.turn()
	return true
}

// turn returns the ticks that this device waits after the loss of the leader
// before it campaigns. The first device waits one tick, because ticks are not in
// phase and the other devices lose the leader slightly later. Simultaneous
// campaigns would split the votes, so the other devices wait longer. The order
// changes with the term, so that the same device does not always go first.
func (c *Core) turn() int {
	turn, own, voters := 0, 0, 0
	for _, m := range c.conf().Members {
		if m.Role != Voter || m.ID == c.leader {
			continue
		}
		if m.ID == c.cfg.ID {
			own = voters
		}
		voters++
	}
	if voters > 0 {
		turn = (own + int(c.hard.Term%Term(voters))) % voters
	}
	return 1 + turn*c.questionTicks()
}
