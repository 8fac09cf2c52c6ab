package raft

import "errors"

// StandDown turns a voter into a learner that the leader may promote again.
//
// Deprecated: Use Demote.
const StandDown = Demote

// The protocol levels of release 0.1.
//
// Deprecated: Every Core has the features of ProtocolLevel.
const (
	LevelRestores = 2
	ProtocolLevel = 2
)

// ErrLevel means that a member does not know a command.
//
// Deprecated: The Core does not look into commands, and never returns this error.
var ErrLevel = errors.New("a member runs a version that does not know this")

// Proposal is a command with its ID.
//
// Deprecated: Use ForwardedProposal.
type Proposal struct {
	ID   ProposalID
	Data []byte
}

// Level returns ProtocolLevel.
//
// Deprecated: See ProtocolLevel.
func (c *Core) Level() uint32 { return ProtocolLevel }

// ClusterLevel returns ProtocolLevel.
//
// Deprecated: See ProtocolLevel.
func (c *Core) ClusterLevel() uint32 { return ProtocolLevel }

// HasLearners reports whether a member of the configuration has no vote.
//
// Deprecated: Use Config.
func (c *Core) HasLearners() bool { return len(c.conf().Members) > c.conf().Voters() }

// DefaultMaxSnapshotRate is a value for Config.MaxSnapshotRate.
//
// Deprecated: By default, the rate of snapshots has no limit.
const DefaultMaxSnapshotRate = 64 << 10

// Heartbeat makes a leader send a heartbeat with the next Ready. The answers show
// whether entries or their acknowledgements were lost.
//
// Deprecated: Let the transport repeat the messages with Message.Awaited.
func (c *Core) Heartbeat() {
	if c.role == Leader {
		c.lead.announce = true
	}
}
