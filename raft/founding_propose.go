package raft

import "slices"

// attempt is a ballot of this device. The zero value is no attempt.
type attempt struct {
	ballot   Ballot
	charter  *Charter // nil: phase 1, which asks for promises
	promises map[NodeID]FoundingPromise
	accepted map[NodeID]bool
	since    int // ticks since the last request
	asked    int // number of requests
}

func (a *attempt) running() bool { return a.ballot.Round > 0 }

// Limits for blank devices, in heartbeat intervals.
const (
	// silentBlank is the silence after which another blank device no longer counts.
	// Blank devices send at least every 4 heartbeats.
	silentBlank = 64
	// maxAsking is the longest pause between two requests of a proposer.
	maxAsking = 4
	// maxRank limits the time that devices with higher IDs wait for those with
	// lower IDs.
	maxRank = 8
	// maxTries limits the doubling of the pause between two ballots, because every
	// device writes each ballot to its card. The longest pause is 256 times 4
	// election timeouts.
	maxTries = 8
)

// tickFounding advances a founding by one tick.
func (c *Core) tickFounding() {
	if !c.Founds() {
		return
	}
	f := &c.founding
	for id, d := range f.heard {
		if d.silent++; d.silent > silentBlank*c.cfg.HeartbeatTicks {
			delete(f.heard, id)
		}
	}
	if f.oddSilent++; f.oddSilent > silentBlank*c.cfg.HeartbeatTicks {
		f.other = ""
	}
	f.hold = max(f.hold-1, 0)
	f.wait = max(f.wait-1, 0)
	switch {
	case f.attempt.running():
		if f.attempt.since++; f.attempt.since >= c.askingPause() {
			c.ask()
		}
	case !c.mayPropose():
		f.enough = false
	case !f.enough:
		f.enough = true
		f.wait = max(f.wait, c.myTurn())
	case f.wait == 0:
		c.proposeFounding()
	}
}

// mayPropose reports whether this device may start a ballot: it hears a quorum,
// no cluster, and no device with a different Expect.
func (c *Core) mayPropose() bool {
	f := &c.founding
	return f.hold == 0 && f.other == "" && f.chosen == nil && len(f.heard)+1 >= c.foundingQuorum()
}

// myTurn returns the ticks to wait before a proposal. The device with the lowest
// ID goes first, because simultaneous proposals block each other.
func (c *Core) myTurn() int {
	rank := 0
	for _, id := range c.blanks() {
		if id < c.cfg.ID {
			rank++
		}
	}
	beat := c.cfg.HeartbeatTicks
	return 1 + 2*beat*min(rank, maxRank) + c.cfg.Random(beat)
}

// yield gives up this device's ballot, and leaves time for the ballot of another
// device.
func (c *Core) yield() {
	f := &c.founding
	f.attempt = attempt{}
	f.wait = max(f.wait, (4*c.cfg.ElectionTicks)<<min(f.tries, maxTries)+c.myTurn())
}

// proposeFounding starts a ballot above all known ones (phase 1a). The device
// first promises the ballot to itself, and sends it only after the promise is
// durable. So no ballot is used twice, even after a crash.
func (c *Core) proposeFounding() {
	f := &c.founding
	b := Ballot{Round: max(f.state.Promised.Round, f.known) + 1, Proposer: c.cfg.ID}
	if b.Round > maxRound {
		return
	}
	f.tries++
	f.attempt = attempt{ballot: b, promises: map[NodeID]FoundingPromise{}, accepted: map[NodeID]bool{}}
	c.promise(b)
	// foundingSaved continues after the save.
}

// askingPause returns the ticks until the next request. Requests go to all
// devices, including those that have answered, so that they know that this
// device is alive.
func (c *Core) askingPause() int {
	return c.cfg.HeartbeatTicks * min(1+c.founding.attempt.asked/8, maxAsking)
}

func (c *Core) ask() {
	a := &c.founding.attempt
	a.since = 0
	if a.charter == nil && !c.foundingDurable() {
		return
	}
	a.asked++
	var question Body = FoundingPrepare{Ballot: a.ballot, Expect: c.cfg.Founding.Expect}
	if a.charter != nil {
		question = FoundingAccept{Ballot: a.ballot, Expect: c.cfg.Founding.Expect, Charter: a.charter}
	}
	for _, id := range c.blanks() {
		c.sendFounding(id, question)
	}
}

func (c *Core) receivePromise(from NodeID, b FoundingPromise) {
	a := &c.founding.attempt
	c.hearBlank(from, b.Name)
	if c.founding.heard[from] == nil {
		return // the table of blank devices is full
	}
	if !a.running() || b.Ballot != a.ballot || a.charter != nil || b.Charter != nil && !b.Charter.valid() {
		return
	}
	a.promises[from] = b
	c.countFounding()
}

func (c *Core) receiveAccepted(from NodeID, b FoundingAccepted) {
	a := &c.founding.attempt
	c.hearBlank(from, "")
	if !a.running() || b.Ballot != a.ballot || a.charter == nil || c.founding.heard[from] == nil {
		return
	}
	a.accepted[from] = true
	c.countFounding()
}

// receiveRefused gives up this device's ballot in favour of a higher one.
func (c *Core) receiveRefused(from NodeID, b FoundingRefused) {
	f := &c.founding
	c.hearBlank(from, "")
	if !f.attempt.running() || !f.attempt.ballot.Less(b.Promised) || b.Promised.Round > maxRound {
		return
	}
	f.known = max(f.known, b.Promised.Round)
	c.yield()
}

// countFounding starts the next phase when a quorum has answered. This device
// counts itself only for its durable state.
func (c *Core) countFounding() {
	f := &c.founding
	if !f.attempt.running() || !c.foundingDurable() {
		return
	}
	a := &f.attempt
	if a.charter == nil {
		a.promises[c.cfg.ID] = FoundingPromise{
			Ballot: a.ballot, Accepted: f.state.Accepted, Charter: f.state.Charter, Name: c.cfg.Founding.Name,
		}
		if len(a.promises) < c.foundingQuorum() {
			return
		}
		a.charter, a.asked = c.chooseCharter(), 0
		c.accept(a.ballot, a.charter)
		c.ask()
	}
	if !c.foundingDurable() || f.state.Accepted != a.ballot {
		return
	}
	a.accepted[c.cfg.ID] = true
	if len(a.accepted) >= c.foundingQuorum() {
		c.establish(a.charter)
	}
}

// chooseCharter returns the charter with the highest ballot that a device in the
// quorum has accepted, because it may already be chosen. If there is none, it
// returns a new charter (phase 2a).
func (c *Core) chooseCharter() *Charter {
	a := &c.founding.attempt
	var known FoundingPromise
	for _, p := range a.promises {
		if p.Charter != nil && (known.Charter == nil || known.Accepted.Less(p.Accepted)) {
			known = p
		}
	}
	if known.Charter != nil {
		return known.Charter
	}
	return c.newCharter()
}

// newCharter makes the devices with the lowest IDs in the quorum the founders.
// Their number is Expect. An odd number of them become voters, or both if there
// are two.
func (c *Core) newCharter() *Charter {
	var ids []NodeID
	for id := range c.founding.attempt.promises {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	ids = ids[:c.cfg.Founding.Expect]
	voters := min(len(ids), c.cfg.Founding.MaxVoters)
	if voters > 2 && voters%2 == 0 {
		voters--
	}
	conf := &Configuration{}
	for i, id := range ids {
		m := Member{ID: id, Name: c.founding.attempt.promises[id].Name, Role: Learner}
		if i < voters {
			m.Role = Voter
		}
		conf.Members = append(conf.Members, m)
	}
	var random [16]byte
	for i := range random {
		random[i] = byte(c.cfg.Random(256))
	}
	return &Charter{Cluster: ClusterIDFrom(random), Config: conf}
}

// ticksUntilFounding returns the ticks until the next work of a founding.
func (c *Core) ticksUntilFounding() int {
	f := &c.founding
	switch {
	case f.attempt.running():
		return c.askingPause() - f.attempt.since
	case f.other != "":
		return silentBlank*c.cfg.HeartbeatTicks - f.oddSilent + 1
	case f.hold > 0:
		return f.hold
	case c.mayPropose():
		return f.wait
	}
	return c.cfg.ElectionTicks
}
