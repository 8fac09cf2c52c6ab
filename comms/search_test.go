package comms

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// After a power cut a device misses all others at once. Its packets must not grow with the square of their number.
func TestSearchesShareOneBroadcast(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		lan := &simLAN{}
		c := simComms(t, lan, 0)
		missing := newIDs(11)
		c.trust.SetMembers(missing)
		for i, id := range missing {
			c.AddAddresses(id, []netip.AddrPort{simAddr(len(testIDs) + i)})
		}
		for _, id := range missing {
			c.Send(note(c.self, id, 1))
		}
		synctest.Wait()
		if sent := lan.count(); sent > 4*len(missing) {
			t.Errorf("%d packets for %d devices", sent, len(missing))
		}
	})
}

func TestABroadcastGoesOnceToADeviceThatAnswers(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := simComms(t, &simLAN{}, 0)
		c.mu.Lock()
		defer c.mu.Unlock()
		now := time.Now()
		c.peers[testIDs[1]].moveTo(simAddr(9), now)
		if slices.Contains(c.broadcastAddrs(c.broadcasts, now), simAddr(1)) {
			t.Error("it goes to the second address of a device that answers")
		}
		if !slices.Contains(c.broadcastAddrs(c.broadcasts, now.Add(2*silentAfter)), simAddr(1)) {
			t.Error("it leaves out the second address of a silent device")
		}
	})
}
