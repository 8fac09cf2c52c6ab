package install

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestGateOfAJobRestartsNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t, "wiki.service")
	w.expect(w.add(Options{}), "")
	before := w.files()
	w.dependents = []systemd.Dependent{{Name: "dump.service", On: "wiki.service", Job: true, Needs: true}}
	w.expect(w.add(Options{}), "")
	w.expect(w.files(), "dump.service.d/zz-edgeraft-requires-wiki.conf")
	if calls := strings.Join(w.calls, ", "); calls != "reload" {
		t.Errorf("systemd was told: %s", calls)
	}
	w.dependents = nil
	w.expect(w.add(Options{}), "")
	if after := w.files(); after != before {
		t.Errorf("the gate has stayed:\n%s", after)
	}
}
