package rafttest

import "github.com/edgeraft/edgeraft/raft"

// Phases of a run, in ticks.
const (
	faultyTicks   = 600
	recoveryTicks = 1000 // limit for convergence
	idleTicks     = 100
	lateTicks     = 100 // longest delay of a late message
	trialsPerRun  = 2
)

// Result has the statistics of a run.
type Result struct {
	Seed      uint64
	Events    int
	Faults    int
	Committed int // entries
	Acked     int // proposals
	Reads     int // answered reads
	Snapshots int // snapshots taken
	Restores  int
	// Only in runs with a key/value state: checked operations, repeated and refused
	// idempotency keys, and expired keys.
	Operations, Repeated, Refused, Expired int
	// Only in runs of RunRescue: recovered clusters, committed entries that were
	// kept and lost, runs in which a majority of the old members returned, and
	// those of them in which all returning members heard of the new cluster at
	// once.
	Rescues, Kept, Lost, Quorate, Fenced int
	Recovery                             int // ticks from the end of the faults to convergence
	Locks                                LockStats
	Objects                              ObjectStats
	Queues                               QueueStats
	Subscriptions                        SubscriptionStats
	Violation                            *Violation
}

// Run runs one seed. In the first phase there are random faults under load, and
// safety must hold. In the second phase there are no faults, and the cluster
// must converge in limited time and become idle. In the third phase there are
// trials, each with one lasting fault. A violation includes the last events. To
// record them, Run repeats the run.
func Run(seed uint64, events int) Result {
	res := run(seed, 0)
	if res.Violation != nil && events > 0 {
		if traced := run(seed, events); traced.Violation != nil {
			return traced
		}
		res.Violation.What += " (NOT REPEATABLE: the run depends on more than the seed)"
	}
	return res
}

// campaign is the state of a run.
type campaign struct {
	*Cluster
	rng     *Rand
	profile profile
	res     Result
	ending  bool
	reads   []*ReadOp
	ops     []*Op
	trial   string // name of the current trial
	shop    *shop  // nil in runs without a key/value state
}

func run(seed uint64, trace int) Result {
	rng := NewRand(seed)
	p := newProfile(rng.Fork())
	gaps := NewRand(seed ^ gapSeed)
	if gaps.Chance(250) {
		p.rollCall = 1 + gaps.Intn(2)
	}
	c := &campaign{rng: rng.Fork(), profile: p, res: Result{Seed: seed}}
	fill, lies := NewRand(seed^fullSeed), NewRand(seed^liesSeed)
	if p.full = fill.Chance(250); p.full {
		p.largePieces() // a full device may need a snapshot to continue
	}
	p.shortLog = p.allowsShortLog() && NewRand(seed^shortLogSeed).Chance(500)
	opts := Options{
		Gathers: gathers(seed),
		Seed:    seed, Voters: p.voters, Blank: p.blank, Config: p.config, Sleepy: p.sleepy, Trace: trace, SnapshotBytes: p.every,
	}
	if p.shop {
		c.shop = newShop(c, c.rng.Fork())
		opts.App = c.shop.open
	}
	c.Cluster = New(opts)
	c.tracef("profile %+v", p)
	if p.voters == 0 {
		c.found()
	}
	for _, n := range c.Nodes {
		n.SetClock(1000 - p.skew + c.rng.Intn(2*p.skew+1))
	}
	c.setNet()
	c.planFault()
	c.planClient()
	c.planMembership()
	if lies.Chance(200) {
		c.planLies(lies)
	}
	if gaps.Chance(200) {
		c.planReconnects(gaps, map[link]bool{})
	}
	if names := NewRand(seed ^ renameSeed); names.Chance(200) {
		c.planRenames(names)
	}
	forgets := NewRand(seed ^ forgetSeed)
	if forgets.Chance(250) {
		c.planForgetting(forgets)
	}
	if p.full {
		c.planFull(fill)
	}
	if p.snapshots {
		c.planSnapshot()
	}
	if c.shop != nil {
		c.shop.employ(c.rng.Fork())
	}
	c.RunFor(faultyTicks)
	c.recover()
	c.converge()
	if c.shop != nil {
		c.shop.expireAll()
		c.converge()
		c.shop.close()
		c.res.Operations, c.res.Repeated, c.res.Refused, c.res.Expired = c.shop.history.Len(), c.shop.repeats, c.shop.refused, len(c.shop.expired)
	}
	c.idle()
	for range trialsPerRun {
		c.try(trials, c.rng)
	}
	c.try(fullTrials, fill)
	c.try(memberTrials, NewRand(seed^membersSeed))
	c.try(forgetTrials, forgets)
	c.try(hints, lies) // last, because the false reports continue for a while
	c.sumUp()
	return c.res
}

// sumUp fills in the statistics.
func (c *campaign) sumUp() {
	c.res.Events, c.res.Violation = c.Events(), c.Failed()
	c.res.Snapshots, c.res.Restores = c.snapshots, c.restores
	c.res.Committed = len(c.check.committed.entries)
	for _, op := range c.ops {
		if op.Outcome == Committed {
			c.res.Acked++
		}
	}
	for _, r := range c.reads {
		if r.Done {
			c.res.Reads++
		}
	}
}

// planClient lets clients propose, read and cancel until the faults end.
func (c *campaign) planClient() {
	c.clock.after(c.rng.Between(1, Time(c.profile.pace)*Tick), func() {
		if c.ending {
			return
		}
		c.clientStep()
		c.planClient()
	})
}

func (c *campaign) clientStep() {
	i := c.rng.Intn(len(c.Nodes))
	for _, n := range c.Nodes { // also an old leader that does not know its successor yet
		if n.Status().Role == raft.Leader && c.rng.Chance(300) {
			i = n.Index
		}
	}
	switch d := c.rng.Intn(10); {
	case d < 6:
		for range 1 + c.rng.Intn(c.profile.burst) {
			c.ops = append(c.ops, c.Propose(i, make([]byte, c.rng.Intn(200))))
		}
	case d < 9:
		if r := c.Read(i); r != nil {
			c.reads = append(c.reads, r)
		}
	default:
		if open := c.OpenOps(); len(open) > 0 {
			c.Cancel(open[c.rng.Intn(len(open))])
		}
	}
}

// planMembership lets leaders admit blank devices and promote some of them, as
// the driver does. If the profile has churn, other members change at random.
func (c *campaign) planMembership() {
	c.clock.after(c.rng.Between(Tick, 20*Tick), func() {
		if c.ending && !c.profile.churn {
			c.admit()
		}
		if c.ending {
			return
		}
		c.admit()
		if c.profile.churn && c.rng.Chance(300) {
			c.churn()
		}
		c.planMembership()
	})
}

// liesSeed gives false reports their own random stream, so that they change
// nothing else in a run.
const liesSeed = 0x6c6965

// planLies sends some nodes reports that a device is gone. Some of the reports
// are true.
func (c *campaign) planLies(rng *Rand) {
	c.clock.after(rng.Between(1, 20*Tick), func() {
		if c.ending {
			return
		}
		gone := rng.Intn(len(c.Nodes))
		if lead := c.Leader(); lead != nil && rng.Chance(700) {
			gone = lead.Index
		}
		for i := range c.Nodes {
			if rng.Chance(700) {
				c.Suspect(i, gone)
			}
		}
		c.planLies(rng)
	})
}

// planSnapshot lets nodes take snapshots at random times, in addition to those
// after a certain size of entries.
func (c *campaign) planSnapshot() {
	c.clock.after(c.rng.Between(Tick, 30*Tick), func() {
		if c.ending {
			return
		}
		c.TakeSnapshot(c.rng.Intn(len(c.Nodes)))
		c.planSnapshot()
	})
}

func (c *campaign) admit() {
	for _, n := range c.Nodes {
		s := n.Status()
		if s.Role != raft.Leader {
			continue
		}
		for _, o := range c.Nodes {
			m, ok := s.Config.Member(o.ID)
			switch {
			case !ok && !o.gone && c.rng.Chance(300):
				_ = c.Change(n.Index, raft.Change{Kind: raft.AddLearner, ID: o.ID, Name: o.String()})
			case ok && m.Role != raft.Voter && s.Config.Voters() < c.profile.most && (s.Peers[o.ID].Match+5 >= s.Commit || c.rng.Chance(200)):
				_ = c.Change(n.Index, raft.Change{Kind: raft.Promote, ID: o.ID})
			}
		}
	}
}

func (c *campaign) churn() {
	kind := raft.Demote + raft.ChangeKind(c.rng.Intn(2)) // Demote or Remove
	who := c.Nodes[c.rng.Intn(len(c.Nodes))]
	c.res.Faults++
	on := c.Nodes[c.rng.Intn(len(c.Nodes))]
	c.ops = append(c.ops, c.RequestChange(on.Index, raft.Change{Kind: kind, ID: who.ID}))
}

// recover ends all faults and stops the clients.
func (c *campaign) recover() {
	c.ending = true
	c.tracef("--- the faults end ---")
	c.Net.Repair()
	for _, n := range c.Nodes {
		n.paused = 0
		n.Disk.failing = false
		n.Disk.Unstick()
		n.Disk.MakeRoom()
		n.Disk.MinDelay, n.Disk.MaxDelay = 1, Tick/4
		n.Start()
	}
}

// Leader returns the leader of the newest term, nil if there is none.
func (c *Cluster) Leader() *Node {
	var lead *Node
	var term raft.Term
	for _, n := range c.Nodes {
		if s := n.Status(); s.Role == raft.Leader && s.Term > term {
			lead, term = n, s.Term
		}
	}
	return lead
}
