package bridge

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestALaterRefusalDoesNotHideAnOverload(t *testing.T) {
	for name, overload := range map[string]func(*tally){
		"the broker may drop requests": (*tally).addDelayed,
		"the bridge drops a request":   func(x *tally) { x.addRefused(api.CodeTooMany, "too many") },
	} {
		var x tally
		overload(&x)
		x.addRefused(api.CodeForbidden, "not shared")
		if f := x.facts(); f.Overload == "" || f.Refusal != "not shared" {
			t.Errorf("%s: %+v", name, f)
		}
	}
}
