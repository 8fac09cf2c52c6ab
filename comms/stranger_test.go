package comms

import "testing"

// After a restart, a member's hello may arrive before the device has read its members from the log.
func TestEarlyHelloIsNoStranger(t *testing.T) {
	before := listen(t, bob)
	hello := helloOf(t, before, newSealer(t, testKey, carol, 1))
	restarted := listen(t, bob, withBoot(2))
	d := newDevice(t, alice)
	d.write(restarted, hello)
	d.settle(restarted)
	if stats := restarted.Stats(); stats.Dropped["invitation"] != 1 || stats.LastStranger.Reason != nil {
		t.Errorf("%+v", stats)
	}
}
