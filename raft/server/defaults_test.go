package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

func TestDefaultsCompleteAPartialTiming(t *testing.T) {
	type timing struct {
		tick                time.Duration
		heartbeat, election int
	}
	const ms = time.Millisecond
	for given, want := range map[timing]timing{
		{}:                  {50 * ms, 10, 24},
		{tick: ms}:          {ms, 500, 1200},
		{tick: time.Second}: {time.Second, 1, 3},
		{heartbeat: 2}:      {50 * ms, 2, 24},
		{heartbeat: 100}:    {50 * ms, 100, 240},
		{election: 2}:       {50 * ms, 1, 2},
		{election: 12}:      {50 * ms, 5, 12},
		{election: 100}:     {50 * ms, 10, 100},
		{ms, 3, 6}:          {ms, 3, 6},
	} {
		cfg := Config{Tick: given.tick, Core: raft.Config{HeartbeatTicks: given.heartbeat, ElectionTicks: given.election}}
		cfg.setDefaults()
		if got := (timing{cfg.Tick, cfg.Core.HeartbeatTicks, cfg.Core.ElectionTicks}); got != want {
			t.Errorf("%+v becomes %+v, want %+v", given, got, want)
		}
	}
}

func TestDefaultsOfFoundersAgreeWithTheServer(t *testing.T) {
	want := raft.FoundingConfig{Name: "attic", MaxVoters: 3}
	for _, cfg := range []Config{{Name: "attic", MaxVoters: 3}, {Core: raft.Config{Founding: want}}} {
		cfg.setDefaults()
		if cfg.MaxVoters != 3 || cfg.Core.Founding != want {
			t.Errorf("%d voters, and %+v", cfg.MaxVoters, cfg.Core.Founding)
		}
	}
}

func TestDefaultsCountOnlyUncountedStarts(t *testing.T) {
	before := raft.HardState{Cluster: raft.ClusterIDFrom([16]byte{1}), Term: 7, Vote: testID(1)}
	for boot, want := range map[uint64]raft.HardState{0: {Cluster: before.Cluster, Term: 8}, 8: before} {
		log := new(memory.Log)
		if err := log.Save(raft.Save{State: before}); err != nil {
			t.Fatal(err)
		}
		parts := Parts{Comms: new(memory.Network).Connect(testID(0)), Log: log, App: &list{}}
		s, err := New(Config{Core: raft.Config{ID: testID(0), Boot: boot}}, parts, log.Stored())
		if err != nil {
			t.Fatal(err)
		}
		if got := log.Stored().State; got != want || s.cfg.Core.Boot != 8 {
			t.Errorf("boot %d becomes %d, and the log has %+v; want 8 and %+v", boot, s.cfg.Core.Boot, got, want)
		}
	}
}
