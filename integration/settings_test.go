package integration

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestSettingsEditedWithoutARestart(t *testing.T) {
	t.Parallel()
	a := newAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	a.start()
	a.must("init")
	file := a.dir + "/edgeraft.toml"

	appendTo(t, file, "on_alarm = \"/bin/true\"\n")
	a.awaitFinding("settings_changed", a.name())
	if r := a.doctor(); r.Findings[0].Check != "settings" || r.lacks("on_alarm", "ok", "") == nil {
		t.Errorf("doctor judges the file:%s", r)
	}

	appendTo(t, file, "log.level = \"debug\n")
	a.must("put", "door", "open")
	a.must("once", "job", "--", "true")
	a.awaitFinding("settings_invalid", a.name())
	if _, err := a.cli("", "lock", "--try", "--data", a.dir+"/data", "x", "--", "true"); err == nil || !strings.Contains(err.Error(), "line 4") {
		t.Errorf("a folder was accepted although data_dir is unknown: %v", err)
	}
}
