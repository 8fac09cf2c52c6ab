package server

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// The default timing is that of the packaged agent, which suits Wi-Fi and SD cards.
const (
	defaultTick      = 50 * time.Millisecond
	defaultHeartbeat = 500 * time.Millisecond
	defaultElection  = 1200 * time.Millisecond
)

// By default, SnapshotBytes is at most Core.MaxLogBytes/snapshotShare, and the trail at most
// Core.MaxLogBytes/trailShare. The rest is room for a delayed snapshot, and for a member that catches up.
const (
	snapshotShare = 4
	trailShare    = 16
)

// rollCall is the default duration of Core.RollCallTicks if the heartbeat is longer than that. It allows for a round
// trip through a broker on a mobile link.
const rollCall = 2 * time.Second

// setDefaults fills in the unset fields. raft.New fills in the fields that only the core reads.
func (cfg *Config) setDefaults() {
	cfg.setDefaultTiming()
	core := &cfg.Core
	if core.Random == nil {
		core.Random = rand.IntN
	}
	cfg.MaxVoters = cmp.Or(cfg.MaxVoters, core.Founding.MaxVoters, raft.DefaultMaxVoters)
	core.Founding.MaxVoters = cmp.Or(core.Founding.MaxVoters, cfg.MaxVoters)
	core.Founding.Name = cmp.Or(core.Founding.Name, clip(cfg.Name, raft.MaxNameLen))
	if core.MaxUnsavedBytes <= 0 {
		core.MaxUnsavedBytes = raft.DefaultMaxUnsavedBytes
	}
	if core.MaxLogBytes <= 0 {
		core.MaxLogBytes = raft.DefaultMaxLogBytes
	}
	if cfg.SnapshotBytes <= 0 {
		cfg.SnapshotBytes = min(DefaultSnapshotBytes, core.MaxLogBytes/snapshotShare)
	}
	if core.MaxTrailBytes <= 0 {
		core.MaxTrailBytes = min(raft.DefaultMaxTrailBytes, core.MaxLogBytes/trailShare)
	}
}

// setDefaultTiming fills in the unset times. It departs from a default duration only to keep the election timeout at
// 2.4 heartbeats or more.
func (cfg *Config) setDefaultTiming() {
	cfg.Tick = cmp.Or(cfg.Tick, defaultTick)
	core := &cfg.Core
	if core.HeartbeatTicks == 0 {
		ticks := int(defaultHeartbeat / cfg.Tick)
		if core.ElectionTicks != 0 {
			ticks = min(ticks, core.ElectionTicks*10/24)
		}
		core.HeartbeatTicks = max(ticks, 1)
	}
	if core.ElectionTicks == 0 {
		core.ElectionTicks = max(int(defaultElection/cfg.Tick), (core.HeartbeatTicks*24+9)/10)
	}
	if core.RollCallTicks == 0 && time.Duration(core.HeartbeatTicks)*cfg.Tick > rollCall {
		core.RollCallTicks = max(int(rollCall/cfg.Tick), 1)
	}
	if core.Holdover == 0 {
		core.Holdover = raft.Time(time.Duration(core.ElectionTicks) * cfg.Tick / time.Millisecond)
	}
}

// newCore creates the core, and returns the durable hard state.
func newCore(cfg *raft.Config, log Log, stored raft.Stored) (*raft.Core, raft.HardState, error) {
	if cfg.Boot != 0 || stored.State.Cluster.IsZero() {
		core, err := raft.New(*cfg, stored)
		return core, stored.State, err
	}
	// A leader tells the runs of a member apart by Boot. If the program does not count its starts, the term serves as
	// Boot. The term is the only counter that every Log keeps, and Raft lets a device raise it at any time, at the cost
	// of an election.
	stored.State.Term++
	stored.State.Vote = ""
	cfg.Boot = uint64(stored.State.Term)
	// raft.New comes before the save, so that nothing is written to a log that fails its checks.
	core, err := raft.New(*cfg, stored)
	if err != nil {
		return nil, raft.HardState{}, err
	}
	if err := log.Save(raft.Save{State: stored.State, First: 1}); err != nil {
		return nil, raft.HardState{}, fmt.Errorf("save the term of this start: %w", err)
	}
	return core, stored.State, nil
}
