package replica

import (
	"testing"
	"time"
)

func TestProgramStopsWhenItsSuccessorIsNear(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		successorState
		near bool
	}{
		"caught up":               {successorState{s, s / 2, true, true, true}, true},
		"no version since":        {successorState{s / 10, s / 2, true, true, true}, false},
		"far behind":              {successorState{20 * s, 5 * s, true, true, true}, false},
		"journal not replayed":    {successorState{s, s / 2, false, true, true}, false},
		"dies while it is behind": {successorState{15 * s, 20 * s, false, false, true}, false},
		"silent, lacks nothing":   {successorState{s, s / 2, false, false, true}, true},
		"holder has no versions":  {successorState{s, 20 * s, false, true, false}, true},
		"no versions, no stream":  {successorState{s, 20 * s, false, false, false}, false},
		"never catches up":        {successorState{120 * s, 5 * s, true, true, true}, true},
	} {
		if got := c.successorState.near(time.Minute); got != c.near {
			t.Errorf("%s: %t", name, got)
		}
	}
}
