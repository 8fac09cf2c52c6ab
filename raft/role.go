package raft

import "fmt"

// Role is the current role of a device.
type Role uint8

// The roles. A PreCandidate asks whether it could win an election, before it
// disturbs other devices with a new term (§9.6).
const (
	Follower Role = iota
	PreCandidate
	Candidate
	Leader
	roles // number of roles
)

// String returns the name of the role, as the socket and the commands show it.
func (r Role) String() string {
	return [roles]string{"follower", "precandidate", "candidate", "leader"}[r]
}

// transitions has every allowed change of role and its reason (§3.3, fig. 3.3,
// §9.6). become refuses all others.
var transitions = [roles][roles]string{
	Follower: {
		Follower:     "a new term, or its leader, became known",
		PreCandidate: "the election timeout passed",
		Candidate:    "the leader handed over (§3.10)",
	},
	PreCandidate: {
		PreCandidate: "the election timeout passed without a majority",
		Candidate:    "a majority would grant its vote",
		Follower:     "a leader or a higher term became known, or it voted for a candidate",
	},
	Candidate: {
		PreCandidate: "the election timeout passed without a majority",
		Leader:       "a majority granted its vote",
		Follower:     "a leader or a higher term became known, or a majority refused its vote",
	},
	Leader: {
		Follower: "a higher term became known, or no quorum could be reached, or nothing could be committed, or it was removed",
	},
}

// behaviour is the reaction of a role to events. Each role has one
// implementation, in its own file.
type behaviour interface {
	// enter starts the role. The fields of the previous role are already cleared.
	enter(c *Core)
	// tick is called once per tick.
	tick(c *Core)
	// step handles a message of the current term.
	step(c *Core, m Message) error
	// saved is called when storage has reported progress. advanced says that more
	// of the log is durable than before.
	saved(c *Core, advanced bool)
}

var behaviours = [roles]behaviour{
	Follower:     follower{},
	PreCandidate: preCandidate{},
	Candidate:    candidate{},
	Leader:       leader{},
}

func (c *Core) behaviour() behaviour { return behaviours[c.role] }

// become is the only function that changes the role, the term and the leader.
// Only become and castVote change the vote. The term never decreases. A new term
// starts without a vote (§3.4).
func (c *Core) become(to Role, term Term, leader NodeID) {
	if transitions[c.role][to] == "" || term < c.hard.Term {
		panic(fmt.Sprintf("raft: %v in term %d cannot become %v in term %d", c.role, c.hard.Term, to, term))
	}
	if term > c.hard.Term {
		c.hard.Term, c.hard.Vote = term, ""
		c.store.dirty = true
		c.verified, c.reads.round = 0, 0
		c.leaderCommit = 0
	}
	if c.role == Leader {
		c.led.heard = c.clock.now
	}
	if to == Leader {
		c.diverged = 0 // the log of a leader is that of its cluster
	}
	c.role, c.leader = to, leader
	c.votes = nil
	c.lead = leaderState{}
	c.elapsed = 0
	switch {
	case to == PreCandidate || to == Candidate:
		c.timeout = c.campaignTimeout()
	case leader != "":
		c.preVotes, c.timedOutElections = 0, 0
		c.watchLeader()
	default:
		c.timeout = c.cfg.ElectionTicks + c.cfg.Random(c.cfg.ElectionTicks)
	}
	c.behaviour().enter(c)
	if c.leader != "" && c.PendingReads() > 0 {
		c.askRead()
	}
}

// castVote gives this term's vote to id (§3.4). A vote never changes within a
// term.
func (c *Core) castVote(id NodeID) {
	if c.hard.Vote == id {
		return
	}
	if c.hard.Vote != "" {
		panic(fmt.Sprintf("raft: second vote in term %d", c.hard.Term))
	}
	c.hard.Vote = id
	c.store.dirty = true
}
