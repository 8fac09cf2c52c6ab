package comms

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

func TestContract(t *testing.T) {
	testenv.Slow(t)
	rafttest.CheckComms(t, func(t *testing.T, n int) ([]rafttest.Comms, []raft.NodeID) {
		ids := newIDs(n)
		var comms []*Comms
		var all []rafttest.Comms
		for _, id := range ids {
			c := listen(t, id)
			c.SetMembers(ids) // as an agent does; only members keep their place in a full address book
			for _, other := range comms {
				introduce(t, c, other)
			}
			comms, all = append(comms, c), append(all, c)
		}
		return all, ids
	})
}
