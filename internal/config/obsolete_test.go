package config

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestConfigurationOfFirstRelease(t *testing.T) {
	file := filepath.Join(t.TempDir(), "edgeraft.toml")
	if err := os.WriteFile(file, []byte("[flash]\ncommit_window = \"adaptive\"\n[metrics]\nlisten = \"[::1]:7522\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _, err := Load(Source{
		Host: Host{Name: "attic", Root: true, Env: map[string]string{"EDGERAFT_LIMITS_WATCH_HISTORY_EVENTS": "9"}},
		File: file,
	})
	want := []string{
		file + " line 2: flash.commit_window",
		"EDGERAFT_LIMITS_WATCH_HISTORY_EVENTS: limits.watch_history_events",
	}
	if err != nil || !slices.Equal(c.Obsolete.Ignored, want) || c.Obsolete.KeyFile != "/etc/edgeraft/cluster.key" {
		t.Errorf("got %q, %v", c.Obsolete, err)
	}
	for _, c.MetricsListen = range []string{":7522", "0.0.0.0:7522", "127.0.0.1"} {
		if c.Validate() == nil {
			t.Errorf("metrics.listen = %q is accepted", c.MetricsListen)
		}
	}
}
