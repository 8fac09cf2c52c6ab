package raft

// mayCampaign reports whether this device may become leader. It needs a vote in
// the newest configuration, or in an earlier one to which the log may be rolled
// back. Until a removal is committed, the removed device may be the only one
// that can win (§4.2.2). Its own vote does not count then.
func (c *Core) mayCampaign() bool {
	if c.Removed() || c.fence.up {
		return false
	}
	for _, h := range c.confs {
		if h.conf.IsVoter(c.cfg.ID) {
			return true
		}
	}
	return false
}

// takeAnswer stores the answer of a voter to a campaign.
func (c *Core) takeAnswer(from NodeID, granted bool) {
	if c.conf().IsVoter(from) {
		c.votes[from] = granted
	}
}

// answerPreVote tells whether this device would vote for a campaign in the next
// term. The answer is no promise (§9.6).
func (c *Core) answerPreVote(m Message, b PreVoteRequest) {
	if p := c.lead.peers[m.From]; p != nil && m.Term == c.hard.Term {
		c.replicate(m.From, p, true) // a heartbeat shows that the leader is alive
		return
	}
	if b.LeaderGone && m.Term == c.hard.Term && c.suspect() {
		c.send(c.leader, c.preVoteRequest())
	}
	upToDate := c.log.upToDate(b.LastIndex, b.LastTerm)
	granted := !c.hearsLeader() && !c.fence.up && m.Term+1 > c.hard.Term && upToDate
	c.send(m.From, PreVoteResponse{For: m.Term + 1, Granted: granted})
	c.TellRemoved(m.From)
	if !upToDate && !c.hearsLeader() && c.role != Candidate {
		c.timeout = min(c.timeout, c.elapsed+1) // only a device with a newer log can win
	}
}

func (c *Core) preVoteRequest() PreVoteRequest {
	return PreVoteRequest{LastIndex: c.log.last(), LastTerm: c.log.lastTerm(), LeaderGone: c.watch.suspected}
}

// answerVote gives this term's vote to the first candidate whose log is at least
// as complete as the log of this device (§3.4, §3.6.1). Candidates outside of
// the configuration get an answer too, because their configuration may be newer
// (§4.1).
func (c *Core) answerVote(m Message, b VoteRequest) {
	free := c.hard.Vote == "" || c.hard.Vote == m.From
	granted := free && c.leader == "" && !c.fence.up && c.log.upToDate(b.LastIndex, b.LastTerm)
	if granted {
		if c.role == PreCandidate {
			c.become(Follower, c.hard.Term, "")
		}
		c.castVote(m.From)
		c.elapsed = 0
	}
	c.send(m.From, VoteResponse{Granted: granted, SinceLeader: c.sinceLeader()})
}

// voting reports whether this device has cast a vote, for itself or another
// candidate, that is not durable yet. The vote is withheld until it is durable.
// In this time the device does not campaign, because a new term would make the
// vote worthless. With disks that need longer than the election timeout for a
// write, no candidate would ever win.
func (c *Core) voting() bool {
	return c.leader == "" && c.hard.Vote != "" && (c.store.savedTerm != c.hard.Term || c.store.savedVote != c.hard.Vote)
}

// voteSaved restarts the election timeout when a vote is durable, because the
// vote is sent only now. The other voters may need the same time to write their
// votes.
func (c *Core) voteSaved() {
	wrote := c.elapsed
	c.elapsed = 0
	if c.role == Candidate {
		c.timeout = c.campaignTimeout() + 2*wrote + c.cfg.Random(2*wrote+1)
	} else {
		// A campaign of this voter would depose the winner before it is known.
		wait := min(wrote, c.cfg.StallTicks)
		c.timeout += wait + c.cfg.Random(wait+1)
	}
}

// campaignTimeout returns the ticks that a campaign waits for answers. It starts
// short and doubles with each campaign without a winner. So a lost pre-vote
// request is soon repeated, and a device that reaches no other one sends about as
// many requests as a leader sends heartbeats.
func (c *Core) campaignTimeout() int {
	longest := max(c.cfg.HeartbeatTicks, 2*c.questionTicks())
	if c.preVotes < eagerPreVotes {
		longest = 2 * c.questionTicks()
	}
	n := min(1<<min(c.preVotes, maxDoublings), longest)
	if c.role == Candidate {
		n = max(c.cfg.HeartbeatTicks/2, 2) << min(c.timedOutElections, maxDoublings)
	}
	return n + c.cfg.Random(n)
}

// eagerPreVotes is the number of pre-votes with short pauses. They cover the
// seconds of a network outage in which a new leader can still save the leases.
const eagerPreVotes = 24

// maxDoublings limits the growth of campaign timeouts. A disk that needs longer
// than the last one to store a vote is too slow for a leader
// (Config.StallTicks).
const maxDoublings = 5

// campaign sends a pre-vote or vote request to every other voter.
func (c *Core) campaign(request Body) {
	for _, m := range c.conf().Members {
		if m.Role == Voter && m.ID != c.cfg.ID {
			c.send(m.ID, request)
		}
	}
}

// tally counts the answers of the voters in the current configuration.
func (c *Core) tally() (won, lost bool) {
	granted, refused := 0, 0
	for _, m := range c.conf().Members {
		if answer, ok := c.votes[m.ID]; ok && m.Role == Voter {
			if answer {
				granted++
			} else {
				refused++
			}
		}
	}
	quorum := c.conf().Quorum()
	return granted >= quorum, refused > c.conf().Voters()-quorum
}
