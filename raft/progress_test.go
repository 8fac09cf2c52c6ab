package raft

import "testing"

// TestFullFollowerIsNotFlooded: a member with a full disk answers at once and
// drops new entries. It gets only a few requests per heartbeat, however fast it
// answers.
func TestFullFollowerIsNotFlooded(t *testing.T) {
	leader := newSingle(t, voters(idA, idB, idC))
	leader.leadAndCommit()
	follower := newSingle(t, voters(idA, idB, idC), leader.log.entries[1:]...)
	follower.cfg.ID = idB
	follower.cfg.MaxUnsavedBytes = 1000
	follower.disk = false
	for range 100 {
		if _, err := leader.Propose(make([]byte, 10_000)); err != nil {
			t.Fatal(err)
		}
	}
	const beats = 10
	requests := 0
	for range beats * leader.cfg.HeartbeatTicks {
		leader.ticks(1)
		follower.ticks(1)
		for range 500 { // any number of round trips in one tick
			out := leader.takeSent()
			for _, m := range out {
				if a, ok := m.Body.(AppendRequest); ok && m.To == idB {
					if len(a.Entries) > 0 {
						requests++
					}
					if err := follower.Step(m); err != nil {
						t.Fatal(err)
					}
					follower.settle()
				}
			}
			back := follower.takeSent()
			if len(back) == 0 {
				break
			}
			for _, m := range back {
				if err := leader.Step(m); err != nil {
					t.Fatal(err)
				}
			}
			leader.settle()
		}
		leader.must(idC, 0, AppendResponse{Match: leader.log.last()})
	}
	if most := DefaultMaxInflight + 4*beats; requests > most {
		t.Errorf("%d requests with entries in %d heartbeats, want at most %d", requests, beats, most)
	}
	// When the follower's disk has caught up, it gets all entries.
	follower.disk = true
	follower.Saved(follower.seq)
	for range 300 {
		leader.ticks(1)
		follower.ticks(1)
		for _, m := range leader.takeSent() {
			if m.To == idB {
				_ = follower.Step(m)
			}
		}
		follower.settle()
		for _, m := range follower.takeSent() {
			_ = leader.Step(m)
		}
		leader.settle()
	}
	if follower.log.stable != leader.log.last() {
		t.Errorf("the follower holds %d of %d entries after its disk recovered", follower.log.stable, leader.log.last())
	}
}

// TestInflightBytes: the entries in flight to one member are limited in bytes
// too.
func TestInflightBytes(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.cfg.MaxInflightBytes = 50_000
	s.must(idB, 0, AppendResponse{Match: s.log.last()})
	for range 100 {
		if _, err := s.Propose(make([]byte, 10_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.settle()
	underWay := func() int {
		n := 0
		for _, m := range s.takeSent() {
			if b, ok := m.Body.(AppendRequest); ok && m.To == idB {
				for _, e := range b.Entries {
					n += e.Size()
				}
			}
		}
		return n
	}
	if n := underWay(); n < 40_000 || n > 60_000 {
		t.Errorf("%d bytes are under way, the limit is %d and a request", n, s.cfg.MaxInflightBytes)
	}
	// A request above the limit is sent alone.
	s.cfg.MaxInflightBytes = 1
	s.must(idB, 0, AppendResponse{Match: s.lead.peers[idB].next - 1})
	if n := underWay(); n < 10_000 || n > 20_000 {
		t.Errorf("%d bytes are under way, one request is allowed", n)
	}
}

// TestProbeIsSentOnce: on a slow link a second copy of the probe costs as much as the first.
func TestProbeIsSentOnce(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	common := s.log.last()
	for range 3 {
		if _, err := s.Propose(make([]byte, 60_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.settle()
	s.takeSent()
	for _, answer := range []AppendResponse{
		{Rejected: true, Prev: common + 3, ConflictIndex: common + 1},
		{}, // to a heartbeat that has overtaken the probe
		{Match: common, Received: common + 1},
	} {
		s.must(idB, 0, answer)
	}
	next := common + 1
	for _, request := range bodies[AppendRequest](s.takeSent()) {
		for _, e := range request.Entries {
			if e.Index != next {
				t.Fatalf("entry %d was sent in place of %d", e.Index, next)
			}
			next++
		}
	}
	if next != common+4 {
		t.Errorf("entry %d was not sent", next)
	}
}
