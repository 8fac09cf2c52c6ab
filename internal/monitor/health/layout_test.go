package health

import (
	"strings"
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

func TestALongDetailOfAWaitStandsOnlyBelowTheTables(t *testing.T) {
	long := strings.Repeat("x", maxOnTop+1)
	l := Arrange(api.Status{
		Members:  []api.Member{{}},
		Answer:   api.Answer{Text: "No service runs.", Detail: "wiki is starting. " + long},
		Findings: []api.Finding{{Level: api.LevelWait, Text: "wiki is starting.", Detail: long}},
	})
	if l.Reason+l.Advice.Detail != "wiki is starting." || l.Rest[0].Detail != long {
		t.Errorf("%+v", l)
	}
}

func TestTheVerdictIsNotRepeatedInTheAdvice(t *testing.T) {
	l := Arrange(api.Status{Findings: []api.Finding{{Code: "no_quorum", Level: api.LevelDown, Detail: "Start them. " + nothingHere}}})
	if l.Advice.Detail != "Start them." {
		t.Errorf("%+v", l)
	}
}
