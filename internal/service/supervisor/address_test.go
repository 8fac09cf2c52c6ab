package supervisor

import (
	"testing"
	"time"
)

func TestOnlyAStandbyThatIsAheadOfItsHouseWaitsForTheRouter(t *testing.T) {
	for what, c := range map[string]struct {
		change func(*comeback)
		waits  bool
	}{
		"it has booted first":       {func(*comeback) {}, true},
		"the router is slow":        {func(c *comeback) { c.age = 119 * time.Second }, true},
		"the router is another one": {func(c *comeback) { c.age = 2 * time.Minute }, false},
		"the router is back":        {func(c *comeback) { c.noAddress = false }, false},
		"another one takes over":    {func(c *comeback) { c.asked = true }, false},
		"it has the last writes":    {func(c *comeback) { c.heldLast = true }, false},
		"the service has run since": {func(c *comeback) { c.served = true }, false},
	} {
		state := comeback{age: time.Second, noAddress: true}
		c.change(&state)
		if err := state.problem(); (err != nil) != c.waits {
			t.Errorf("%s: %v", what, err)
		}
	}
}
