package supervisor

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestAnotherArchitectureGoesLastUntilItIsProven(t *testing.T) {
	for _, proof := range []string{"a test", "a long run", "a short run"} {
		c := newRelay(t)
		inspect := func(after time.Duration, device, arch, state string) string {
			c.now = c.now.Add(after)
			r := c.devices[device]
			r.hasData = true
			if device != c.holder {
				r.fetch(t.Context())
			}
			own := redis("7")
			own.Parts[0].Arch = arch
			if err := r.note(c.now, own, state, len(r.compare(own)) == 0); err != nil {
				t.Fatal(err)
			}
			return r.compare(own).Summary()
		}
		inspect(0, "kitchen", "arm64", api.ServiceRunning)
		inspect(time.Minute, "kitchen", "arm64", api.ServiceRunning)
		if got := inspect(0, "attic", "arm", api.ProgramStandby); !strings.Contains(got, "is arm,") || !strings.Contains(got, "kitchen writes as arm64") {
			t.Errorf("a 32-bit standby: %q", got)
		}
		for _, arch := range []string{"arm64", ""} { // an earlier release does not tell
			if got := inspect(0, "cellar", arch, api.ProgramStandby); got != "" {
				t.Errorf("a standby with %q: %q", arch, got)
			}
		}

		c.holder = "attic"
		inspect(0, "attic", "arm", api.ServiceRunning)
		c.devices["attic"].crossings.passed.Store(proof == "a test")
		ran := 6 * time.Second
		if proof == "a long run" {
			ran = time.Minute
		}
		inspect(ran, "attic", "arm", api.ServiceRunning)
		c.holder = "kitchen"
		c.boot("attic", "redis.service")
		if got := inspect(0, "attic", "arm", api.ProgramStandby); (got == "") == (proof == "a short run") {
			t.Errorf("after %s: %q", proof, got)
		}
		if got := inspect(0, "attic", "386", api.ProgramStandby); got == "" {
			t.Errorf("%s counts for a third architecture", proof)
		}
	}
}
