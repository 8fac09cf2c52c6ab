package lab

import (
	"os"
	"strings"
	"testing"
	"time"
)

// Each test checks a least time, which a busy machine cannot break.

func TestDelay(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	NeedCommand(t, "ping", "iputils-ping")
	n := New(t, 2)
	n.Limit(1, 100)
	n.Delay(2, roundTrip, 0)
	before := n.Sent(1)
	began := time.Now()
	run(t, strings.Fields("ip netns exec "+n.Namespace(1)+" ping -c 1 -W 60 -s 5000 "+n.Addr(2)), "")
	if took := time.Since(began); took < 2*roundTrip {
		t.Errorf("ARP and ping took %v, which is less than two round trips", took)
	}
	if sent := n.Sent(1) - before; sent < 5000 {
		t.Errorf("%d bytes are counted", sent)
	}
}

func TestThrottleOutlastsPowerCut(t *testing.T) {
	const size = 2 << 20
	c := NewCard(t, t.TempDir(), 32)
	if err := os.WriteFile(c.Dir+"/file", make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	c.DropCache()
	c.Throttle(2 * size)
	c.CutPower()
	for range 2 {
		before, _ := c.Counters()
		began := time.Now()
		if _, err := os.ReadFile(c.Dir + "/file"); err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		if after, _ := c.Counters(); after-before < size || took < 250*time.Millisecond {
			t.Errorf("%d bytes came from the card in %v, want %d in half a second", after-before, took, size)
		}
		c.DropCache()
	}
}
