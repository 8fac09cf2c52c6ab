package comms

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/simlan"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// After a power cut a device misses all others at once. Its packets must not grow with the square of their number.
func TestSearchesShareOneBroadcast(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		lan := &simlan.LAN{}
		c := simComms(t, lan, 0)
		missing := newIDs(11)
		c.trust.SetMembers(missing)
		for i, id := range missing {
			c.AddAddresses(id, []netip.AddrPort{simlan.Addr(len(testIDs) + i)})
		}
		for _, id := range missing {
			c.Send(note(c.self, id, 1))
		}
		synctest.Wait()
		if sent := lan.Count(); sent > 4*len(missing) {
			t.Errorf("%d packets for %d devices", sent, len(missing))
		}
	})
}

func TestABroadcastGoesOnceToADeviceThatAnswers(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := simComms(t, &simlan.LAN{}, 0)
		c.mu.Lock()
		defer c.mu.Unlock()
		now := time.Now()
		c.peers[testIDs[1]].moveTo(simlan.Addr(9), now)
		if slices.Contains(c.broadcastAddrs(c.broadcasts, now), simlan.Addr(1)) {
			t.Error("it goes to the second address of a device that answers")
		}
		if !slices.Contains(c.broadcastAddrs(c.broadcasts, now.Add(2*silentAfter)), simlan.Addr(1)) {
			t.Error("it leaves out the second address of a silent device")
		}
	})
}
