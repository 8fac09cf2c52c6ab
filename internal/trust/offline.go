package trust

import (
	"log/slog"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// Offline returns a Keeper for the files of a device whose agent does not run. It must not be run.
// c needs neither Cluster nor Log. Its Self may be "", and inFile zero.
func Offline(c Config, inFile seal.Key) *Keeper {
	c.Log = slog.New(slog.DiscardHandler)
	k := New(c, inFile)
	k.Connect(noTransport{})
	return k
}

type noTransport struct{}

func (noTransport) SetMembers([]raft.NodeID)   {}
func (noTransport) SetBlocked([]raft.NodeID)   {}
func (noTransport) SetInvitation(string) error { return nil }
func (noTransport) Tell(raft.NodeID, []byte)   {}
