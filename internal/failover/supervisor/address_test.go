package supervisor

import (
	"testing"
	"time"
)

func TestOnlyAStandbyThatIsAheadOfItsHouseWaitsForTheRouter(t *testing.T) {
	for what, c := range map[string]struct {
		change func(*powerReturn)
		waits  bool
	}{
		"it has booted first":       {func(*powerReturn) {}, true},
		"the router is slow":        {func(c *powerReturn) { c.age = 119 * time.Second }, true},
		"the router is another one": {func(c *powerReturn) { c.age = 2 * time.Minute }, false},
		"the router is back":        {func(c *powerReturn) { c.noAddress = false }, false},
		"another one takes over":    {func(c *powerReturn) { c.asked = true }, false},
		"it has the last writes":    {func(c *powerReturn) { c.heldLast = true }, false},
		"the service has run since": {func(c *powerReturn) { c.served = true }, false},
	} {
		state := powerReturn{age: time.Second, noAddress: true}
		c.change(&state)
		if err := state.problem(); (err != nil) != c.waits {
			t.Errorf("%s: %v", what, err)
		}
	}
}
