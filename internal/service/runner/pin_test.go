package runner

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
)

// A pin stands in for a renewal only when that has timed out, so the tenure must last until then.
func TestTenureOutlastsARenewalWithoutAnswer(t *testing.T) {
	const ttl = lock.DefaultTTL
	tenure := lock.NewTenure(0, ttl)
	tenure.Renewed(0, 0)
	if phase := tenure.Phase(ttl/lock.SteadyRenewalsPerTTL + ttl/lock.RenewalsPerTTL); phase != lock.Running {
		t.Errorf("a pinned service would be in phase %d", phase)
	}
}
