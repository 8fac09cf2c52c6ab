package agent

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestSettingsEditedWithoutARestart(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	a.Start()
	a.Must("init")
	file := a.Dir + "/edgeraft.toml"

	harness.AppendTo(t, file, "on_alarm = \"/bin/true\"\n")
	a.AwaitFinding("settings_changed", a.Name())
	if r := a.Doctor(); r.Findings[0].Check != "settings" || r.Lacks("on_alarm", "ok", "") == nil {
		t.Errorf("doctor judges the file:%s", r)
	}

	harness.AppendTo(t, file, "log.level = \"debug\n")
	a.Must("put", "door", "open")
	a.Must("once", "job", "--", "true")
	a.AwaitFinding("settings_invalid", a.Name())
	if _, err := a.CLI("", "lock", "--try", "--data", a.Dir+"/data", "x", "--", "true"); err == nil || !strings.Contains(err.Error(), "line 4") {
		t.Errorf("a folder was accepted although data_dir is unknown: %v", err)
	}
}
