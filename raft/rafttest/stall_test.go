package rafttest

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// One of three voters is dead, so a write waits for both other cards. Renewals do not.
func TestStallWithADeadVoterStopsNoProgram(t *testing.T) {
	for _, stalled := range []string{"leader", "follower", "both"} {
		for _, holder := range []string{"leader", "follower"} {
			for _, seconds := range []int{14, 60} {
				t.Run(fmt.Sprintf("card=%s,owner=%s,%ds", stalled, holder, seconds), func(t *testing.T) {
					steady(t, 6, func(w *lockWorld, owner *wrapper) {
						lead, follower := owner.n, w.Nodes[(owner.n.Index+1)%3]
						if holder == "follower" {
							lead, follower = follower, lead
						}
						_ = w.Transfer(w.Leader().Index, lead.Index) // fails if it leads already
						w.RunFor(2 * second)
						if w.Leader() != lead {
							t.Fatalf("%v does not lead", lead)
						}
						program := owner.program
						w.Nodes[(owner.n.Index+2)%3].Crash()
						w.RunFor(w.rng.Intn(3 * second))
						if stalled != "follower" {
							lead.Disk.Stick()
						}
						if stalled != "leader" {
							follower.Disk.Stick()
						}
						op := w.Propose(owner.n.Index, nil)
						w.RunFor(seconds * second)
						lead.Disk.Unstick()
						follower.Disk.Unstick()
						w.RunFor(10 * second)
						if owner.program != program {
							w.violate("a healthy program runs on", "it was stopped")
						} else if op.Outcome != Committed {
							w.violate("a write outlasts a stall", "outcome %d", op.Outcome)
						}
					})
				})
			}
		}
	}
}

// The leader stays and serves reads while no quorum has working disks.
func TestLeaderOutlastsAStallWithDeadVoters(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		voters, dead, stuck  int // dead and stuck count followers
		leaderStuck, backlog bool
	}{
		"the follower's disk":                 {voters: 3, dead: 1, stuck: 1},
		"the leader's disk":                   {voters: 3, dead: 1, leaderStuck: true},
		"the leader's disk, far behind":       {voters: 3, dead: 1, leaderStuck: true, backlog: true},
		"two disks, and no dead voter":        {voters: 3, stuck: 1, leaderStuck: true},
		"five voters, two are dead":           {voters: 5, dead: 2, stuck: 1},
		"five voters, a quorum could prevote": {voters: 5, dead: 1, stuck: 1, leaderStuck: true},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, Options{Voters: c.voters, Config: func(c *raft.Config) { c.MaxUnsavedBytes = 5000 }}, func(s *scene) {
				lead := s.leader()
				s.agree(lead.Index)
				s.same()
				term := lead.Status().Term
				if c.leaderStuck {
					lead.Disk.Stick()
				}
				if c.backlog {
					s.burst(lead.Index, 100)
					s.pass(ElectionTicks)
				}
				others := s.others(lead.Index)
				for _, i := range others[:c.dead] {
					s.crash(i)
				}
				for _, i := range others[c.dead:][:c.stuck] {
					s.Nodes[i].Disk.Stick()
				}
				s.Propose(lead.Index, []byte("x"))
				limit := 3 * ElectionTicks
				if c.voters-1-c.stuck <= c.voters/2 {
					limit = 2 * HeartbeatTicks // the others cannot be a quorum, so there is no recess
				}
				for range 4 * StallTicks / HeartbeatTicks {
					read := s.Read(others[len(others)-1])
					s.within(limit, "a read is served", func() bool { return read.Done })
					s.never(HeartbeatTicks, "giving up", func() bool { return !lead.leads(term) })
				}
			})
		})
	}
}

// To the leader, a voter behind a broken link looks dead. With that voter the
// others are a quorum, and must replace a leader whose disk is stuck.
func TestStuckLeaderGivesWayToVotersThatItCannotReach(t *testing.T) {
	for _, cut := range []string{"to", "from", "both"} {
		t.Run(cut, func(t *testing.T) {
			play(t, Options{Voters: 3}, func(s *scene) {
				lead := s.leader()
				s.agree(lead.Index)
				others := s.others(lead.Index)
				lead.Disk.Stick()
				s.crash(others[1])
				op := s.Propose(others[0], []byte("x"))
				s.pass(s.rng.Intn(3 * StallTicks)) // a recess may have passed in vain
				if cut != "from" {
					s.Net.Cut(lead.Index, others[1])
				}
				if cut != "to" {
					s.Net.Cut(others[1], lead.Index)
				}
				s.start(others[1])
				for range StallTicks + 5*ElectionTicks {
					s.Read(lead.Index) // its round is a heartbeat just before the recess
					s.pass(1)
				}
				if op.Outcome != Committed {
					s.failf("the others commit nothing")
				}
			})
		})
	}
}
