package doctor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestWatchdogIsSuggestedForServices(t *testing.T) {
	h, supervised := host(t.TempDir()), &api.Status{Services: []api.Service{{Spec: &api.ServiceSpec{}}}}
	if got := h.watchdog(supervised); got != nil {
		t.Errorf("without a watchdog: %+v", got)
	}
	if err := os.MkdirAll(filepath.Dir(h.path(watchdogState)), 0o700); err != nil {
		t.Fatal(err)
	}
	for state, want := range map[string]Level{"active\n": OK, "inactive\n": Note} {
		if err := os.WriteFile(h.path(watchdogState), []byte(state), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := h.watchdog(supervised); len(got) != 1 || got[0].Level != want || h.watchdog(&api.Status{}) != nil {
			t.Errorf("%q: %+v", state, got)
		}
	}
}
