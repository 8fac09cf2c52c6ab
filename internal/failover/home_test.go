package failover

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

func TestWayHome(t *testing.T) {
	t.Parallel()
	type step = func(*service.Spec)
	leave := func(id string) step { return func(s *service.Spec) { Leave(s, id, false) } }
	wait := func(id string) step { return func(s *service.Spec) { Leave(s, id, true) } }
	arrive := func(id string) step { return func(s *service.Spec) { Arrive(s, id) } }
	move := func(id string) step { return func(s *service.Spec) { Place(s, id) } }
	drain := func(id string) step { return func(s *service.Spec) { Shun(s, id) } }
	pin := func(id string) step { return func(s *service.Spec) { s.PinnedTo = id } }
	prefer := func(id string) step { return func(s *service.Spec) { s.Prefer = id } }
	for what, c := range map[string]struct {
		steps           []step
		returns, barred []string
	}{
		"a reboot":                 {steps: []step{leave("a"), arrive("b")}, returns: []string{"a"}},
		"it has come home":         {steps: []step{leave("a"), arrive("b"), arrive("a")}},
		"one reboot after another": {steps: []step{leave("a"), arrive("b"), leave("b"), arrive("a")}},
		"the first one stays off":  {steps: []step{leave("a"), arrive("b"), leave("b"), arrive("c")}, returns: []string{"a", "b"}},
		"the second one is back":   {steps: []step{leave("a"), leave("b"), arrive("c"), arrive("b")}, returns: []string{"a"}},
		"a move":                   {steps: []step{leave("a"), move("c")}},
		"a move home":              {steps: []step{leave("a"), move("a")}, returns: []string{"a"}},
		"a drain":                  {steps: []step{wait("a"), drain("a")}},
		"a drain of the stand-in":  {steps: []step{leave("a"), drain("b")}, returns: []string{"a"}},
		"a pin that has ended":     {steps: []step{leave("a"), pin("b"), arrive("b"), pin("")}},
		"a preference in between":  {steps: []step{leave("a"), prefer("c")}},
		"an earlier preference":    {steps: []step{prefer("c"), leave("a"), prefer("")}},
		"a wait":                   {steps: []step{wait("a")}, returns: []string{"a"}, barred: []string{"b", "c"}},
		"a wait with a preference": {steps: []step{prefer("c"), wait("a")}, barred: []string{"b", "c"}},
		"a wait, and the boot":     {steps: []step{wait("a"), arrive("a")}},
		"a wait, and a start":      {steps: []step{wait("a"), OrderStart}, returns: []string{"a"}},
	} {
		var spec service.Spec
		for _, do := range c.steps {
			do(&spec)
		}
		for _, id := range []string{"a", "b", "c"} {
			if got := Returns(spec, id); got != slices.Contains(c.returns, id) {
				t.Errorf("%s: it returns to %s: %t", what, id, got)
			}
			if got := ReservedElsewhere(spec, id); got != slices.Contains(c.barred, id) {
				t.Errorf("%s: %s must leave it alone: %t", what, id, got)
			}
		}
	}
}

func TestWayHomeHasALimit(t *testing.T) {
	t.Parallel()
	var spec service.Spec
	for id := range 2 * maxReturns {
		Leave(&spec, string(rune('a'+id)), false)
	}
	if len(spec.ReturnsTo) != maxReturns || spec.ReturnsTo[0] != "a" {
		t.Error(spec.ReturnsTo)
	}
}
