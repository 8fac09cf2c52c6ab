package systemd

import "testing"

func TestStopped(t *testing.T) {
	for name, c := range map[string]struct {
		load, active, job string
		want              bool
	}{
		"it runs":                      {"loaded", "active/running", "", false},
		"it is stopped":                {"loaded", "inactive/dead", "", true},
		"it is stopping":               {"loaded", "deactivating/stop-sigterm", "stop", true},
		"its stop waits in a shutdown": {"loaded", "active/running", "stop", false},
		"its start waits in a boot":    {"loaded", "inactive/dead", "start", false},
		"it has another name":          {"not-found", "inactive/dead", "", false},
	} {
		f, m := newFakeSystemd(t)
		u := f.unit("docker.service")
		u.become(c.active)
		u.Load = c.load
		u.JobType = c.job
		if got := m.Stopped(t.Context(), u.Name); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
