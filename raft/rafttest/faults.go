package rafttest

import "github.com/edgeraft/edgeraft/raft"

// profile has the random settings of a run: size, load and faults.
type profile struct {
	voters, blank int
	sleepy        bool
	churn         bool // members are demoted and removed at random
	most          int  // largest number of voters; other members stay learners
	pace          int  // most ticks between two steps of a client
	burst         int  // most proposals at a time
	loss, dup     int  // per thousand messages
	late          int
	faultEvery    int  // most ticks between two faults
	tight         bool // limits are so low that they are reached
	slowDisks     bool
	skew          int  // largest error of a clock, in thousandths
	tiny          bool // one entry per request
	snapshots     bool // snapshots are taken, by size and at random
	every         int  // bytes applied between two snapshots
	trail         int  // bytes of entries kept below a snapshot
	piece, rate   int  // bytes of a snapshot per request and per tick
	damage        int  // damaged pieces per thousand
	shop          bool // the App is the key/value state, with clients
	full          bool // disks are sometimes full, and some entries are large
	shortLog      bool // the limit of the log is so low that writers wait for a member that catches up
	rollCall      int  // Config.RollCallTicks

	queues   bool // a run with locks also has a queue
	reserved int  // bytes of the state that its queues cannot use
}

// shortLogSeed gives the choice of a short log its own random stream.
const shortLogSeed = 0x6c6f67

// shortLogBytes is Config.MaxLogBytes in runs with a short log.
const shortLogBytes = 4000

// allowsShortLog reports whether snapshots keep the log well below shortLogBytes, as package server makes them.
// Writers keep pace with a snapshot transfer, so it must not be slow.
func (p profile) allowsShortLog() bool {
	return p.snapshots && !p.full && !p.tiny && p.piece != 10 && p.rate != 5 && max(p.every, p.trail) <= shortLogBytes/8
}

func newProfile(r *Rand) profile {
	p := profile{
		voters: []int{1, 2, 3, 3, 3, 4, 5, 5}[r.Intn(8)],
		sleepy: r.Chance(500), churn: r.Chance(300), tight: r.Chance(300), slowDisks: r.Chance(300),
		pace: 1 + r.Intn(8), burst: 1 + r.Intn(6), faultEvery: 10 + r.Intn(60),
	}
	switch r.Intn(4) {
	case 0:
		p.blank = 1 + r.Intn(2)
	case 1: // one device founds the cluster, and the others join
		p.voters, p.blank = 0, 1+r.Intn(5)
	}
	if r.Chance(600) {
		p.loss, p.dup = r.Intn(200), r.Intn(200)
	}
	if r.Chance(400) {
		p.late = r.Intn(200)
	}
	p.most = []int{raft.MaxMembers, 3}[r.Intn(2)]
	p.skew = []int{0, 100, 400}[r.Intn(3)]
	p.tiny = r.Chance(200)
	if p.snapshots = r.Chance(700); p.snapshots {
		p.every = []int{1, 300, 2000, 10000}[r.Intn(4)]
		p.trail = []int{1, 500, 3000}[r.Intn(3)]
		p.piece, p.rate = []int{10, 50, 200, 0}[r.Intn(4)], []int{5, 100, 0}[r.Intn(3)]
		p.damage = []int{0, 50, 200}[r.Intn(3)]
	}
	if p.shop = r.Chance(300); p.shop && p.snapshots {
		p.largePieces()
	}
	return p
}

// snapshotTicks returns the longest duration of a snapshot transfer in small
// pieces.
func (p profile) snapshotTicks() int {
	if p.tiny || p.snapshots && (p.piece > 0 || p.rate > 0) {
		return 300 // a snapshot has up to 256 bytes
	}
	return 0
}

// largePieces raises the size of pieces for runs with large snapshots. With a
// few bytes at a time, the cluster would not converge in time.
func (p *profile) largePieces() {
	p.tiny = false
	if p.piece > 0 {
		p.piece = max(p.piece, 50)
	}
	if p.rate > 0 {
		p.rate = max(p.rate, 100)
	}
}

func (p profile) config(cfg *raft.Config) {
	cfg.HeartbeatTicks = p.heartbeat()
	cfg.RollCallTicks = p.rollCall
	if p.tight {
		p.limits(cfg)
	}
	if p.full {
		cfg.MaxUnsavedBytes = fullUnsaved
	}
	if p.snapshots {
		cfg.MaxTrailBytes, cfg.MaxSnapshotRate = p.trail, p.rate
		if p.piece > 0 {
			cfg.MaxAppendBytes = p.piece
		}
	}
	if p.shortLog {
		cfg.MaxLogBytes = shortLogBytes
	}
	if p.tiny {
		cfg.MaxAppendBytes = 1
	}
}

func (p profile) limits(cfg *raft.Config) {
	cfg.MaxProposals, cfg.MaxForwardWindow = 12, 6
	cfg.MaxAppendBytes, cfg.MaxInflight = 600, 2
	cfg.MaxUnsavedBytes, cfg.MaxPendingBytes = 3000, 3000
	cfg.MaxApplyBytes, cfg.MaxPendingReads = 1500, 3
}

// setNet gives the network the usual faults of the profile.
func (c *campaign) setNet() {
	p, n := c.profile, c.Net
	n.Repair()
	n.Loss, n.Duplicate, n.Damage = p.loss, p.dup, p.damage
	if p.late > 0 {
		n.Late, n.MaxLate = p.late, lateTicks*Tick
	}
	if p.slowDisks {
		for _, o := range c.Nodes {
			o.Disk.MaxDelay = 4 * Tick
		}
	}
}

func (c *campaign) planFault() {
	c.clock.after(c.rng.Between(Tick, Time(c.profile.faultEvery)*Tick), func() {
		if c.ending {
			return
		}
		c.res.Faults++
		c.fault()
		c.planFault()
	})
}

// hang makes the disk of n hang for a while. If the faulty phase is over by
// then, recover has already ended the hang, and a trial may have started a new
// one.
func (c *campaign) hang(n *Node, ticks int) {
	c.tracef("the disk of %v hangs", n)
	n.Disk.Stick()
	c.After(ticks, func() {
		if !c.ending {
			n.Disk.Unstick()
		}
	})
}

// hunt starts a sequence of faults that is rare by chance (hunt.go).
func (c *campaign) hunt(n *Node) {
	leads := n.leads(n.Status().Term)
	switch d := c.rng.Intn(6); {
	case d == 0:
		c.reboot(n)
	case d == 1:
		c.chase(1 + c.rng.Intn(4))
	case d == 2 && leads:
		c.suspension(n)
	case d == 3 && leads:
		c.splitOff(n)
	case d == 4 && leads:
		c.laggard(n)
	case d == 5 && leads:
		c.forget(n)
	}
}

// fault starts one random fault, or ends the faults of the network.
func (c *campaign) fault() {
	n := c.Nodes[c.rng.Intn(len(c.Nodes))]
	if lead := c.Leader(); lead != nil && c.rng.Chance(400) {
		n = lead // faults of the leader have the largest effect
	}
	duration := 1 + c.rng.Intn(80)
	switch c.rng.Intn(18) {
	case 17:
		n.Disk.FailNext()
		c.After(duration, n.Start) // if the node has stopped by then
	case 11, 12, 13, 14, 15, 16:
		c.hunt(n)
	case 10:
		_ = c.Transfer(n.Index, c.rng.Intn(len(c.Nodes)+1)-1)
	case 0, 1:
		n.Crash()
		c.After(duration, n.Start)
	case 2:
		for _, o := range c.Nodes { // a power cut
			if c.rng.Chance(700) {
				o.Crash()
				c.After(c.rng.Intn(30), o.Start)
			}
		}
	case 3:
		var groups [2][]int
		for i := range c.Nodes {
			g := c.rng.Intn(2)
			groups[g] = append(groups[g], i)
		}
		c.tracef("partition %v", groups)
		c.Net.Partition(len(c.Nodes), groups[:]...)
	case 4:
		c.tracef("%v is isolated", n)
		c.Net.Isolate(len(c.Nodes), n.Index)
	case 5:
		for j := range c.Nodes { // only one direction, from or to some nodes
			if j == n.Index || c.rng.Chance(300) {
				continue
			}
			if duration%2 == 0 {
				c.tracef("cut %v -> n%d", n, j)
				c.Net.Cut(n.Index, j)
			} else {
				c.tracef("cut n%d -> %v", j, n)
				c.Net.Cut(j, n.Index)
			}
		}
	case 6:
		c.hang(n, 2*duration)
	case 7:
		c.tracef("%v is suspended for %d ticks", n, duration/2)
		n.Pause(duration / 2)
	default:
		c.mend()
	}
}
