package reconcile

import (
	"io"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestOnlyAPinLetsANewerImageStartUnrecorded(t *testing.T) {
	t.Parallel()
	recorded := api.UsedImage{Part: "app", Name: "wiki", Tag: "1"}
	for what, c := range map[string]struct {
		tag     string
		failure error
		starts  bool
	}{
		"a newer image":             {tag: "2", failure: io.EOF, starts: false},
		"a newer image under a pin": {tag: "2", failure: ErrPinned, starts: true},
		"another build":             {tag: "1", failure: io.EOF, starts: true},
	} {
		image := Image{ID: "a", Used: api.UsedImage{Part: "app", Name: "wiki", Tag: c.tag, Digest: "a"}}
		plan := Decide(Facts{
			Now: time.Hour, Role: Holding, Token: 1, HasData: true, Cluster: &Cluster{Record: Record{Floors: []api.UsedImage{recorded}}},
			Parts:   []Part{{Key: "app", Name: "app", State: Created, Image: image}},
			Results: []Result{{Action: Action{Verb: Publish}, Err: c.failure}},
		}, Memory{ThisBoot: ThisBoot{Stage: Open}})
		if starts := len(plan.Actions) == 1 && plan.Actions[0].Verb == Start; starts != c.starts {
			t.Errorf("%s: %+v", what, plan.Actions)
		}
	}
}
