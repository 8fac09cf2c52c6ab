package failover

import "testing"

// A kill of redis must not reach redis-server.
func TestSlicesDoNotNest(t *testing.T) {
	if got := Slice("redis-server@1"); got != `edgeraft-redis\x2dserver\x401.slice` {
		t.Error(got)
	}
}
