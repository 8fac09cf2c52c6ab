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
	// The defaults are a heartbeat of 500 ms and an election timeout of 1200 ms. They give way only to keep the
	// election timeout at 2.4 heartbeats or more.
	for name, c := range map[string]struct{ given, want timing }{
		"nothing":                    {want: timing{50 * ms, 10, 24}},
		"a short tick":               {given: timing{tick: ms}, want: timing{ms, 500, 1200}},
		"a tick above the heartbeat": {given: timing{tick: time.Second}, want: timing{time.Second, 1, 3}},
		"a short heartbeat":          {given: timing{heartbeat: 2}, want: timing{50 * ms, 2, 24}},
		"a long heartbeat":           {given: timing{heartbeat: 100}, want: timing{50 * ms, 100, 240}},
		"a timeout of two ticks":     {given: timing{election: 2}, want: timing{50 * ms, 1, 2}},
		"a short election timeout":   {given: timing{election: 12}, want: timing{50 * ms, 5, 12}},
		"a long election timeout":    {given: timing{election: 100}, want: timing{50 * ms, 10, 100}},
		"everything":                 {given: timing{ms, 3, 6}, want: timing{ms, 3, 6}},
	} {
		cfg := Config{Tick: c.given.tick, Core: raft.Config{HeartbeatTicks: c.given.heartbeat, ElectionTicks: c.given.election}}
		cfg.setDefaults()
		if got := (timing{cfg.Tick, cfg.Core.HeartbeatTicks, cfg.Core.ElectionTicks}); got != c.want {
			t.Errorf("%s: %+v becomes %+v, want %+v", name, c.given, got, c.want)
		}
	}
}

func TestDefaultsOfFoundersAgreeWithTheServer(t *testing.T) {
	want := raft.FoundingConfig{Name: "attic", MaxVoters: 3}
	for name, cfg := range map[string]Config{
		"set for the server":   {Name: "attic", MaxVoters: 3},
		"set for the founders": {Core: raft.Config{Founding: want}},
	} {
		cfg.setDefaults()
		if cfg.MaxVoters != 3 || cfg.Core.Founding != want {
			t.Errorf("%s: %d voters, and %+v", name, cfg.MaxVoters, cfg.Core.Founding)
		}
	}
}

func TestDefaultsCountOnlyUncountedStarts(t *testing.T) {
	before := raft.HardState{Cluster: raft.ClusterIDFrom([16]byte{1}), Term: 7, Vote: testID(1)}
	// Without a Boot, the term rises from 7 to 8 and serves as Boot. With a Boot, the stored state stays as it is.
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
