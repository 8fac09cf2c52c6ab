package comms

import (
	"net/netip"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

const slowHeartbeat = 30 * time.Second

func TestProbesFollowTheHeartbeat(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		wire := newCable("0", time.Millisecond)
		start := func(id raft.NodeID) *Comms {
			c, err := New(Config{
				Key: privateKey(id), Boot: 1, Cluster: "test", Invitation: testKey.Text(), Links: []Link{wire.end(id)},
				AnswerTimeout: slowHeartbeat, Heartbeat: slowHeartbeat,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			return c
		}
		leader := start(alice)
		follower := start(bob)
		const beats = 100
		for range beats {
			leader.Send(raft.Message{From: alice, To: bob, Term: 1, Body: raft.AppendRequest{}})
			<-follower.Received()
			follower.Send(raft.Message{From: bob, To: alice, Term: 1, Body: raft.AppendResponse{}})
			<-leader.Received()
			pass(slowHeartbeat)
		}
		if extra := wire.count() - 2*beats; extra > beats/2 {
			t.Errorf("%d further packets beside %d heartbeats", extra, beats)
		}
		if link := leader.Peers()[0].Links[0]; !link.Used {
			t.Errorf("the link does not count as working: %+v", link)
		}
	})
}

func TestUnansweredSlowHeartbeatsStartASearch(t *testing.T) {
	p := &address{pace: pace.Pace(slowHeartbeat)}
	p.moveTo(netip.MustParseAddrPort("192.0.2.1:1"), start)
	for beat := range time.Duration(5) {
		// The search starts after more than silentAfter, which is stretched from 3 s to three heartbeats.
		if _, search := p.targets(nil, start.Add(beat*slowHeartbeat)); search != (beat == 4) {
			t.Errorf("heartbeat %d: search is %t", beat, search)
		}
	}
}
