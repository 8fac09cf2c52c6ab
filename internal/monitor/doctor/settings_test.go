package doctor

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestAnAgentOnOlderSettings(t *testing.T) {
	changedOn := func(device string) Subject {
		x := api.Finding{Code: "settings_changed", Device: device, Text: "They have changed.", Next: "sudo systemctl restart edgeraft"}
		status := &api.Status{Node: api.Node{Name: "attic", State: "waiting_for_cluster"}, Findings: []api.Finding{x}}
		return Subject{Status: status, OnAlarm: "/bin/sh", Peers: []string{"192.0.2.1:7521"}}
	}
	own := changedOn("attic")
	want{Warning, "systemctl restart"}.holds(t, "the settings", judgeSettings(own)[0])
	want{Note, "before its restart"}.holds(t, "on_alarm", alarmProgram(own)[0])
	want{Note, "before its restart"}.holds(t, "peers", peers(t.Context(), own)[0])
	if other := changedOn("shed"); other.awaitsRestart() || alarmProgram(other)[0].Level != OK {
		t.Error("the settings of another device count")
	}
}
