package doctor

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/mqttcomms"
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

func TestBrokersWithoutTheirTransport(t *testing.T) {
	if fs := brokers(t.Context(), Subject{}); fs != nil {
		t.Errorf("without brokers: %+v", fs)
	}
	fs := brokers(t.Context(), Subject{Brokers: mqttcomms.Access{Brokers: []string{"mqtt://broker"}}})
	if len(fs) != 1 {
		t.Fatalf("%+v", fs)
	}
	want{Warning, "transports"}.holds(t, "unused brokers", fs[0])
}
