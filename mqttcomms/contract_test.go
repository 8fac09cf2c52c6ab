package mqttcomms

import (
	"testing"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/edgeraft/edgeraft/comms/linktest"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

func TestContract(t *testing.T) {
	testenv.Slow(t)
	for name, limit := range map[string]uint32{"no limit": 0, "small packets": 2048} {
		t.Run(name, func(t *testing.T) {
			rafttest.CheckComms(t, func(t *testing.T, n int) (all []rafttest.Comms, ids []raft.NodeID) {
				b := newBroker(t, "127.0.0.1:0", &limitHook{limit: limit}, func(o *mochi.Options) { o.Capabilities.MaximumPacketSize = limit })
				for range n {
					id := newID()
					ids = append(ids, id)
					c := startDevice(t, b.url, id)
					awaitConnected(t, c)
					all = append(all, c)
				}
				return all, ids
			})
		})
	}
}

// limitHook announces the limit for packets, which this broker does not do itself.
type limitHook struct {
	allowHook
	limit uint32
}

func (h *limitHook) Provides(b byte) bool {
	return b == mochi.OnPacketEncode || h.allowHook.Provides(b)
}
func (h *limitHook) OnPacketEncode(_ *mochi.Client, p packets.Packet) packets.Packet {
	if p.FixedHeader.Type == packets.Connack {
		p.Properties.MaximumPacketSize = h.limit
	}
	return p
}

func TestLinkContract(t *testing.T) {
	linktest.Check(t, func(t *testing.T, ids []raft.NodeID) (ends []linktest.End) {
		b := newBroker(t, "127.0.0.1:0", nil)
		for _, id := range ids {
			l, err := New(Config{Cluster: "test", Self: id, Access: Access{Brokers: []string{b.url}}, KeepAlive: 20 * time.Second, Expiry: 3 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			ends = append(ends, linktest.End{Link: l, ID: id})
		}
		return ends
	})
}
