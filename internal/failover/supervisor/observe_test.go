package supervisor

import (
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

func TestMissingDeviceKeepsTheLastHolderOutOnlyIfNoPartCanRun(t *testing.T) {
	stick := errors.New("/dev/ttyACM0 is missing")
	for _, c := range []struct {
		parts, unplugged int
		ranLast, keptOut bool
	}{
		{parts: 3},
		{parts: 3, unplugged: 1, keptOut: true},
		{parts: 3, unplugged: 1, ranLast: true},
		{parts: 1, unplugged: 1, ranLast: true, keptOut: true},
	} {
		o := observation{profile: profile.Profile{Parts: make([]profile.Part, c.parts)}, unplugged: []error{stick}[:c.unplugged]}
		if err := o.lacksDevice(c.ranLast); (err != nil) != c.keptOut {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
