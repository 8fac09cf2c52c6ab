package reconcile

import (
	"slices"
	"testing"
	"time"
)

func TestNewPartWithoutAContainerWaits(t *testing.T) {
	t.Parallel()
	f := Facts{Now: time.Hour, Role: Holding, Token: 1, Parts: []Part{{Key: "app", Name: "app", State: Up, Container: "a", Start: "1"}}}
	m := Decide(f, Memory{}).Memory
	f.Parts = append(f.Parts, Part{Key: "new", Name: "new", State: Absent})
	if held := Decide(f, m).Memory.Held(); !slices.Equal(held, []string{"new"}) {
		t.Errorf("after an adoption, these wait: %v", held)
	}
	f.Parts[0].Needs = []Need{{Name: "new", Until: Completed}}
	m = Decide(f, m).Memory
	f.Boot = "next"
	f.Parts[0].State = Ended
	f.Results = []Result{{Action: Action{Verb: MakeMissing}}}
	if why := Decide(f, m).Why; why["app"] != Underway || why["new"] != NotMade {
		t.Errorf("after a boot, the parts are %v", why)
	}
	if held := Decide(f, Memory{}).Memory.Held(); len(held) > 0 {
		t.Errorf("on a new holder, these wait: %v", held)
	}
}
