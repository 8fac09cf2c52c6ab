package comms

import (
	"context"
	"errors"
	"testing"
)

func TestStrangeProbes(t *testing.T) {
	a := listen(t, alice)
	d := newDevice(t, bob)
	d.send(a, []byte{kindProbe, 1, 2})
	d.send(a, appendProbe(nil, kindEcho, 0, probeLen))
	d.send(a, appendProbe(nil, kindEcho, 77, probeLen))
	d.settle(a)
	if s := a.Stats().Dropped; s["malformed"] != 1 || s["late_echo"] != 2 {
		t.Errorf("%v", s)
	}
	if w := linksTo(a, bob)[0]; w.RoundTrip != 0 {
		t.Errorf("a round trip of %v without a probe", w.RoundTrip)
	}
	for _, size := range []int{probeLen, maxPlain} { // the echo is as long as the probe
		d.send(a, appendProbe(nil, kindProbe, 99, size))
		if plain := d.receiveKind(kindEcho); string(plain) != string(appendProbe(nil, kindEcho, 99, size)) {
			t.Errorf("a probe of %d bytes is answered by %d", size, len(plain))
		}
	}
}

// TestPing checks that short and full datagrams get an echo, and that Ping returns with its
// context if there is no echo.
func TestPing(t *testing.T) {
	a, b := listen(t, alice), listen(t, bob)
	introduce(t, a, b)
	for _, full := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		took, err := a.Ping(ctx, bob, full)
		cancel()
		if err != nil || took <= 0 {
			t.Errorf("full %v: %v, %v", full, took, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.Ping(ctx, carol, true); !errors.Is(err, context.Canceled) {
		t.Errorf("a ping of a device that is not there: %v", err)
	}
	if _, err := a.Ping(t.Context(), alice, true); err == nil {
		t.Error("a ping of the device itself succeeded")
	}
	if len(a.pings) != 0 {
		t.Errorf("%d pings are left", len(a.pings))
	}
}
