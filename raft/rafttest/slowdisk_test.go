package rafttest

import (
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

// A stuck disk on a minority of devices costs no election and no availability.
// The device does not acknowledge entries that the disk has not written.
func TestStuckDiskOfAFollower(t *testing.T) {
	play(t, Options{Voters: 3}, func(s *scene) {
		lead := s.leader()
		term := lead.Status().Term
		s.agree(lead.Index)
		slow := s.Nodes[s.others(lead.Index)[0]]
		slow.Disk.Stick()
		for range 20 {
			s.agree(lead.Index)
			s.agree(slow.Index) // the clients of this device are served too
		}
		durable, _ := slow.Disk.Durable()
		if match := lead.Status().Peers[slow.ID].Match; match > durable {
			s.failf("the leader counts %d entries there, %d are durable", match, durable)
		}
		s.pass(20 * ElectionTicks)
		if s.Leader() != lead || lead.Status().Term != term {
			s.failf("the leader changed")
		}
		slow.Disk.Unstick()
		s.same()
	})
}

func TestStuckDiskOfTheLeader(t *testing.T) {
	play(t, Options{Voters: 3}, func(s *scene) {
		lead := s.leader()
		term := lead.Status().Term
		s.agree(lead.Index)
		lead.Disk.Stick()
		for range 20 {
			s.agree(lead.Index)
			s.agree(s.others(lead.Index)[0])
			s.pass(ElectionTicks)
		}
		if s.Leader() != lead || lead.Status().Term != term {
			s.failf("the leader changed, though all went well")
		}
		lead.Disk.Unstick()
		s.same()
	})
}

// When the leader has reached the limit on unsaved entries because its disk
// hangs, it steps down, and another device becomes the leader.
func TestStuckDiskOfTheLeaderUntilFull(t *testing.T) {
	play(t, Options{Voters: 3, Config: func(c *raft.Config) { c.MaxUnsavedBytes = 5000 }}, func(s *scene) {
		lead := s.leader()
		s.agree(lead.Index)
		lead.Disk.Stick()
		ops := s.burst(lead.Index, 100)
		s.within(StallTicks+electionTimeout, "another leads", func() bool {
			now := s.Leader()
			return now != nil && now != lead
		})
		s.agree(s.others(lead.Index)[0])
		lead.Disk.Unstick()
		s.same()
		if count(ops, Committed)+count(ops, Failed) != len(ops) || count(ops, Committed) == 0 {
			s.failf("%d committed, %d failed of %d", count(ops, Committed), count(ops, Failed), len(ops))
		}
	})
}

// The smallest log of an agent is full before the limit on unsaved entries is reached.
func TestStuckDiskOfTheLeaderUntilItsLogIsFull(t *testing.T) {
	const logBytes = 1 << 20
	limits := func(c *raft.Config) {
		c.MaxLogBytes = logBytes
		c.MaxTrailBytes = logBytes / 16
	}
	play(t, Options{Voters: 3, Config: limits, SnapshotBytes: logBytes / 4}, func(s *scene) {
		lead := s.leader()
		s.agree(lead.Index)
		lead.Disk.Stick()
		for range 20 {
			s.Propose(lead.Index, make([]byte, logBytes/16))
			s.pass(1)
		}
		s.within(StallTicks+electionTimeout, "another leads", func() bool {
			now := s.Leader()
			return now != nil && now != lead
		})
		s.agree(s.others(lead.Index)[0])
	})
}

// A leader sends heartbeats, but commits nothing, because the disks of a
// majority hang. It stays and serves reads. When the disks work again, the cluster does
// too.
func TestLeaderOutlastsStalledDisks(t *testing.T) {
	play(t, Options{Voters: 3}, func(s *scene) {
		lead := s.leader()
		s.agree(lead.Index)
		slow := s.others(lead.Index)
		for _, i := range slow {
			s.Nodes[i].Disk.Stick()
		}
		op := s.Propose(lead.Index, []byte("x"))
		s.never(2*StallTicks, "giving up", func() bool { return lead.Status().Role != raft.Leader })
		read := s.Read(slow[0])
		s.within(4*HeartbeatTicks, "a read is served", func() bool { return read.Done })
		s.never(5*ElectionTicks, "an acknowledgement", func() bool { return op.Outcome == Committed })
		for _, i := range slow {
			s.Nodes[i].Disk.Unstick()
		}
		s.same()
		if op.Outcome != Committed {
			s.failf("outcome %d", op.Outcome)
		}
	})
}

// If a disk hangs over many terms, the number of withheld messages is limited.
// When the disk works again, the device works normally.
func TestStuckDiskOverManyTerms(t *testing.T) {
	play(t, Options{Voters: 5}, func(s *scene) {
		slow := s.others(s.leader().Index)[0]
		s.agree(0)
		s.Nodes[slow].Disk.Stick()
		for range 8 {
			lead := s.leader(slow)
			s.agree(lead.Index)
			s.crash(lead.Index)
			s.leader(slow, lead.Index)
			s.start(lead.Index)
		}
		s.Nodes[slow].Disk.Unstick()
		s.leader()
		s.agree(slow)
		s.same()
	})
}

// A crash while the disk hangs must not break a promise, because promises wait
// for the write.
func TestCrashWithStuckDisk(t *testing.T) {
	play(t, Options{Voters: 3}, func(s *scene) {
		s.leader()
		for i := range s.Nodes {
			s.agree(i) // makes the term durable; before that, the device could send no message
			s.Nodes[i].Disk.Stick()
			op := s.agree(i)
			s.Nodes[i].Crash()
			s.Nodes[i].Disk.Unstick()
			s.leader()
			s.Nodes[i].Start()
			s.same()
			if n := s.Nodes[i]; int(op.Index) > len(n.Applied) {
				s.failf("%v lacks entry %d", n, op.Index)
			}
		}
	})
}

// A vote needs a write. On worn cards every write may take longer than the
// election timeout. A leader then still commits entries, and after its crash
// another one must be elected.
func TestElectionOnSlowDisks(t *testing.T) {
	for _, slow := range []Time{ElectionTicks, 2*ElectionTicks + 5, 4 * ElectionTicks} {
		for _, fast := range []int{0, 1} { // number of disks that are not slow
			play(t, Options{Voters: 5}, func(s *scene) {
				lead := s.leader()
				for _, i := range s.others(lead.Index)[fast:] {
					d := s.Nodes[i].Disk
					d.MinDelay, d.MaxDelay = slow*Tick, slow*Tick+1
				}
				s.agree(lead.Index)
				s.crash(lead.Index)
				op := s.Propose(s.others(lead.Index)[0], []byte("x"))
				s.within(electionTimeout+40*int(slow), "another leader commits", func() bool { return op.Outcome == Committed })
			})
		}
	}
}
