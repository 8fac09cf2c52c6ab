package health

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestACauseStandsAboveItsMoreUrgentEffects(t *testing.T) {
	effect := func(device string) api.Finding {
		return api.Finding{Level: api.LevelLook, Cause: api.CauseAbsent, Subject: device, Service: "wiki", Text: "Down."}
	}
	cause := func(device string) api.Finding {
		return api.Finding{Level: api.LevelWait, Cause: api.CauseAbsent, Subject: device, Text: device + " is silent."}
	}
	l := Arrange(api.Status{Answer: api.Answer{Detail: "Down."}, Findings: []api.Finding{effect("a"), effect("b"), cause("a"), cause("b")}})
	if l.Reason != "a is silent. Down." {
		t.Errorf("the reason is %q", l.Reason)
	}
	if len(l.Rest) != 3 || l.Rest[1].Text != "b is silent." {
		t.Errorf("the rest is %+v", l.Rest)
	}
}
