package bridge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestHomeAssistantCallsNoHeldLockRunning(t *testing.T) {
	got := fmt.Sprint(homeAssistantMessages(api.Status{
		Services: []api.Service{
			{Name: "x", State: api.ServiceFailing, DeviceName: "attic"},
			{Name: "y", State: api.ServiceRunning, DeviceName: "attic"},
		},
		Findings: []api.Finding{{Code: "service_failing", Level: api.LevelLook, Service: "x"}},
	}))
	for _, want := range []string{
		`"service-78-device":"no device"`, `"service-78-state":"failing"`, `"service-78-problem":"ON"`,
		`"service-79-device":"attic"`, `"service-79-problem":"OFF"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
}
