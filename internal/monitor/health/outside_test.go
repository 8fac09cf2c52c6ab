package health

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/wording"
	"github.com/edgeraft/edgeraft/raft/server"
)

func TestAnOldReleaseIsToldToUpgrade(t *testing.T) {
	var f Facts
	f.Status.Node.State = "waiting_for_cluster"
	f.Device.Refused = server.RefusedOldRelease
	f.Device.RefusedFor = wording.Derive(f.Device.Refused).Cause
	if next := notAdmitted(&f)[0].next; !strings.Contains(next, "install that release") {
		t.Errorf("the next step is %q", next)
	}
}

func TestEachRefusalOfAProgramHasItsCause(t *testing.T) {
	for _, text := range []string{RefusedProgram, RefusedPackaged, RefusedOlderProgram} {
		if why := wording.Derive(text); why.Cause != api.CauseOtherProgram {
			t.Errorf("%+v for %q", why, text)
		}
	}
}
