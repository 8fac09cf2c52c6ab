package server

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// ErrTwin means that another device runs with a copy of this device's storage.
//
// Deprecated: Use ErrCopied.
var ErrTwin = ErrCopied

// Acquaintance is the information about another device.
//
// Deprecated: Use PeerInfo.
type Acquaintance = PeerInfo

// Twin returns the time since a copy of the device was last refused.
//
// Deprecated: Use CopyAgo.
func (p *PeerInfo) Twin() (ago time.Duration, ok bool) { return p.CopyAgo() }

// BatchComms is a Comms that can also send several messages at once.
//
// Deprecated: The Server calls Send for each message.
type BatchComms interface {
	Comms
	SendBatch(ms []raft.Message)
}

// Progress returns the duration of the current write to the log, or 0. An answer proves that the
// loop is not stuck.
//
// Deprecated: Use Status and its field Writing.
func (s *Server) Progress(ctx context.Context) (writing time.Duration, err error) {
	st, err := s.Status(ctx)
	return st.Writing, err
}

// holdings returns the value of Status.Held.
func holdings(known map[raft.NodeID]PeerInfo) map[raft.NodeID]Holding {
	held := map[raft.NodeID]Holding{}
	for id, p := range known {
		if p.Holding != (Holding{}) {
			held[id] = p.Holding
		}
	}
	return held
}
